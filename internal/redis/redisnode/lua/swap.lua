-- KEYS[1] key. ARGV[1] value, ARGV[2] TTL in ms, ARGV[3] the value to replace. With fencing, also
-- KEYS[2] counters, ARGV[4] the counter's field, ARGV[5] the smallest acceptable fencing token.
-- If the key has a value other than ARGV[3], returns that value. Otherwise returns the fencing token
-- (1 without fencing), negated if the key existed. The key is set last, so an error leaves it as is.
local found = redis.call('GET', KEYS[1])
if found and found ~= ARGV[3] then
	return string.sub(found, 1, 256)
end
local number = 1
if KEYS[2] then
	number = math.max((redis.call('HGET', KEYS[2], ARGV[4]) or 0) + 1, tonumber(ARGV[5]))
	if number > 9007199254740991 then
		return redis.error_reply('ERR no fence is left')
	end
	redis.call('HSET', KEYS[2], ARGV[4], string.format('%.0f', number))
end
-- If this command is delayed, the lock may have been extended meanwhile.
if found ~= ARGV[1] or redis.call('PTTL', KEYS[1]) < tonumber(ARGV[2]) then
	redis.call('SET', KEYS[1], ARGV[1], 'PX', ARGV[2])
end
return found and -number or number
