-- KEYS[1] key. ARGV[1] value, ARGV[2] TTL in ms, ARGV[3] the value to replace. With fencing
-- also KEYS[2] counters, ARGV[4] the counter, ARGV[5] the lower bound for the fencing token.
-- Like swap.lua, returns the negated fencing token, or -1 without fencing, if it replaced the
-- value. Otherwise returns the value found, or nil. Commands that can fail run before the SET.
local found = redis.call('GET', KEYS[1])
if found ~= ARGV[3] then
	return found and string.sub(found, 1, 256)
end
local number = 1
if KEYS[2] then
	number = math.max((redis.call('HGET', KEYS[2], ARGV[4]) or 0) + 1, tonumber(ARGV[5]))
	if number > 9007199254740991 then
		return redis.error_reply('ERR no fence is left')
	end
	redis.call('HSET', KEYS[2], ARGV[4], string.format('%.0f', number))
end
redis.call('SET', KEYS[1], ARGV[1], 'PX', ARGV[2])
return -number
