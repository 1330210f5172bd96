-- KEYS[1] key, ARGV[1] value, ARGV[2] the marker's TTL in ms, ARGV[3] the minimum-hold marker.
-- If the key has the value, stores the marker and returns 1. Otherwise returns its value, or nil.
local found = redis.call('GET', KEYS[1])
if found == ARGV[1] then
	-- At maxmemory Redis refuses SET only as a script's first write, and never refuses PEXPIRE.
	redis.pcall('PEXPIRE', KEYS[1], ARGV[2])
	redis.call('SET', KEYS[1], ARGV[3], 'PX', ARGV[2])
	-- The first waiter sleeps for up to 10 s, and must poll to learn of an earlier expiry. The
	-- queue is described in turns.lua.
	local first = tonumber(ARGV[2]) < 10000 and redis.pcall('ZRANGE', KEYS[2] or KEYS[1] .. ' (waiting)', '0', '0')[1]
	if first then
		local channel, value = string.match(first, '^(%S+) %d+ (.*)$')
		redis.pcall('PUBLISH', channel, 'poll ' .. value)
	end
	return 1
end
return found and string.sub(found, 1, 256)
