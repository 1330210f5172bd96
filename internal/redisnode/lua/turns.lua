-- This comes before the scripts that know of queues. Those that wait for KEYS[1] are beside
-- it, in order: "channel TTL value". That key is not declared, and an error there means that
-- nobody waits: users may have rights for their locks alone.
local queue = KEYS[1] .. ' (waiting)'

-- pass gives the key, whatever it holds, to the first that still listens, and returns the new
-- value. If there is none the caller must set or delete the key. It passes over so many at
-- most: others wait for the server.
local function pass()
	for _ = 1, 64 do
		local first = redis.pcall('ZRANGE', queue, '0', '0')[1]
		if not first then
			return
		end
		local channel, ttl, value = string.match(first, '^(%S+) (%d+) (.*)$')
		-- Set before it is told: a server without memory refuses to, and a vote needs its key.
		if redis.pcall('SET', KEYS[1], value, 'PX', ttl).err then
			return
		end
		local heard = redis.pcall('PUBLISH', channel, value)
		if type(heard) ~= 'number' then -- we may tell nobody: all keep their places
			return
		end
		redis.pcall('ZREM', queue, first)
		if heard > 0 then
			return value
		end
	end
end

