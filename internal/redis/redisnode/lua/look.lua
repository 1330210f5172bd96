-- KEYS[1] key.
-- Returns the key's value and its TTL in ms (-1 without an expiry), or nil if the key is absent.
local found = redis.call('GET', KEYS[1])
return found and {string.sub(found, 1, 256), redis.call('PTTL', KEYS[1])}
