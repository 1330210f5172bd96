-- KEYS[1] key. ARGV[1] value, ARGV[2] TTL in ms, ARGV[3] channel, ARGV[4] 1 to join the front of
-- the queue. Returns 1 if the key now has the value. Otherwise queues the value, and returns the
-- key's current value, the key's TTL in ms (-1 without an expiry), and the number of waiters
-- ahead.
local place = ARGV[3] .. ' ' .. ARGV[2] .. ' ' .. ARGV[1]
local found = redis.call('GET', KEYS[1])
if not found and ARGV[4] ~= '1' then
	found = pass()
end
if not found or found == ARGV[1] then
	-- A duplicate of this command must not shorten a held lock.
	if not found or redis.call('PTTL', KEYS[1]) < tonumber(ARGV[2]) then
		redis.call('SET', KEYS[1], ARGV[1], 'PX', ARGV[2])
	end
	redis.pcall('ZREM', queue, place)
	return 1
end
local ahead = redis.call('ZRANK', queue, place)
if not ahead then
	local last, step = -1, 1
	if ARGV[4] == '1' then
		last, step = 0, -1
	end
	local score = redis.call('ZRANGE', queue, last, last, 'WITHSCORES')[2]
	redis.call('ZADD', queue, (score or 0) + step, place)
	ahead = redis.call('ZRANK', queue, place)
end
redis.call('PEXPIRE', queue, 60000) -- longer than anybody waits without asking again
return {string.sub(found, 1, 256), redis.call('PTTL', KEYS[1]), ahead}
