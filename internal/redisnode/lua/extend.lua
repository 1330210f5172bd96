-- KEYS[1] key, ARGV[1] value, ARGV[2] TTL in ms. With fencing, KEYS[2] is the hash of counters,
-- and its field ARGV[3] is raised to at least ARGV[4]. If the key has the value, extends it to at
-- least the TTL and returns 1. Otherwise returns the key's value, or nil if the key is absent.
local found = redis.call('GET', KEYS[1])
if found == ARGV[1] then
	if redis.call('PTTL', KEYS[1]) < tonumber(ARGV[2]) then
		redis.call('PEXPIRE', KEYS[1], ARGV[2])
	end
	-- At maxmemory HSET fails, but the extension must still succeed.
	local reached = KEYS[2] and tonumber(redis.pcall('HGET', KEYS[2], ARGV[3]) or 0)
	if reached and reached < tonumber(ARGV[4]) then
		redis.pcall('HSET', KEYS[2], ARGV[3], ARGV[4])
	end
	return 1
end
return found and string.sub(found, 1, 256)
