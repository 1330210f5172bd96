-- This file is prepended to the scripts that use queues. A queue is a sorted set of
-- "channel TTL value" members. Only a Cluster declares its key, because an ACL may cover only
-- the lock's key. An error on the queue's key is treated as an empty queue.
local queue = KEYS[2] or KEYS[1] .. ' (waiting)'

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

-- pass overwrites the key with the value of the first live waiter, and returns that value. If
-- it returns nil, the caller must set or delete the key. It examines at most 64 waiters,
-- because a script blocks the server.
local function pass()
	for _ = 1, 64 do
		local first = redis.pcall('ZRANGE', queue, '0', '0')[1]
		if not first then
			return
		end
		local channel, ttl, value = string.match(first, '^(%S+) (%d+) (.*)$')
		local heard = 0
		if not isDead(channel) then
			-- Set the key before notifying the waiter, because SET fails at maxmemory.
			if redis.pcall('SET', KEYS[1], value, 'PX', ttl).err then
				return
			end
			heard = redis.pcall('PUBLISH', channel, value)
			if type(heard) ~= 'number' then
				-- PUBLISH is denied, so leave the queue unchanged.
				return
			end
		end
		redis.pcall('ZREM', queue, first)
		if heard > 0 then
			return value
		end
	end
end

