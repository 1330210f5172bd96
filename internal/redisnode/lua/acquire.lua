-- KEYS[1] key, KEYS[2] counters. ARGV[1] value, ARGV[2] TTL in ms, ARGV[3] which counter,
-- ARGV[4] the least number wanted.
-- A number: the key is ours now, and this is its number. Else: the value found.
-- What can be refused comes before the key is set.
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
