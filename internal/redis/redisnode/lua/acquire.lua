-- KEYS[1] key, KEYS[2] fencing counters. ARGV[1] value, ARGV[2] TTL in ms, ARGV[3] the counter's
-- field, ARGV[4] the smallest acceptable fencing token.
-- Sets an absent key and returns its fencing token. If the key exists, returns the key's value.
-- The key is set last, so that an error in an earlier command leaves no key behind.
local found = redis.call('GET', KEYS[1])
if found then
	return string.sub(found, 1, 256)
end
local least = tonumber(ARGV[4])
local number = math.max((redis.call('HGET', KEYS[2], ARGV[3]) or 0) + 1, least)
if number > 9007199254740991 then
	return redis.error_reply('ERR no fence is left')
end
redis.call('HSET', KEYS[2], ARGV[3], number == least and ARGV[4] or string.format('%.0f', number))
redis.call('SET', KEYS[1], ARGV[1], 'PX', ARGV[2])
return number
