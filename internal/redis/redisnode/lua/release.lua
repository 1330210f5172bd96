-- KEYS[1] key, ARGV[1] value. If the key has the value, deletes the key and returns 1. Otherwise
-- returns the key's value, or nil if the key is absent.
local found = redis.call('GET', KEYS[1])
if found == ARGV[1] then
	return redis.call('DEL', KEYS[1])
end
return found and string.sub(found, 1, 256)
