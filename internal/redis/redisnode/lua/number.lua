-- KEYS[1] key, KEYS[2] fencing counters. ARGV[1] value, ARGV[2] the counter's field, ARGV[3] the
-- smallest acceptable fencing token. If the key has the value, issues and returns a new fencing
-- token. Otherwise returns the key's value, or nil if the key is absent.
local found = redis.call('GET', KEYS[1])
if found ~= ARGV[1] then
	return found and string.sub(found, 1, 256)
end
local number = math.max((redis.call('HGET', KEYS[2], ARGV[2]) or 0) + 1, tonumber(ARGV[3]))
if number > 9007199254740991 then
	return redis.error_reply('ERR no fence is left')
end
redis.call('HSET', KEYS[2], ARGV[2], string.format('%.0f', number))
return number
