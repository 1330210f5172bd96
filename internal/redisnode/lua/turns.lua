-- This comes before the scripts that know of queues. Those that wait for KEYS[1] are beside
-- it, in order: "channel TTL value". That key is not declared, and an error there means that
-- nobody waits: users may have rights for their locks alone.
local queue = KEYS[1] .. ' (waiting)'

-- isDead reports whether the channel is known to have no subscriber. The result of PUBLISH is
-- only a fallback, because it also counts pattern subscribers. NUMSUB is optional: checking the
-- permission first (Redis 7 and later) keeps denials out of the ACL log.
local function isDead(channel)
	local checked, allowed = pcall(redis.acl_check_cmd, 'PUBSUB', 'NUMSUB', channel)
	if checked and not allowed then
		return false
	end
	local reply = redis.pcall('PUBSUB', 'NUMSUB', channel)
	return type(reply) == 'table' and reply[2] == 0
end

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
		local heard = 0
		if not isDead(channel) then
			-- Set before it is told: a server without memory refuses to, and a vote needs its key.
			if redis.pcall('SET', KEYS[1], value, 'PX', ttl).err then
				return
			end
			heard = redis.pcall('PUBLISH', channel, value)
			if type(heard) ~= 'number' then -- we may tell nobody: all keep their places
				return
			end
		end
		redis.pcall('ZREM', queue, first)
		if heard > 0 then
			return value
		end
	end
end

