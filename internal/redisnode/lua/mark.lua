-- KEYS[1] key, ARGV[1] value, ARGV[2] TTL in ms, ARGV[3] the mark.
-- 1: ours, and replaced by the mark. Nil: absent. Else: the value found.
local found = redis.call('GET', KEYS[1])
if found == ARGV[1] then
	-- At maxmemory Redis refuses SET only as a script's first write, and never refuses PEXPIRE.
	redis.pcall('PEXPIRE', KEYS[1], ARGV[2])
	redis.call('SET', KEYS[1], ARGV[3], 'PX', ARGV[2])
	return 1
end
return found and string.sub(found, 1, 256)
