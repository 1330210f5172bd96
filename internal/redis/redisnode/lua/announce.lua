-- This file is prepended to swap.lua for Command.Hold. The last two arguments are the hold in
-- microseconds and the queue's key; see turns.lua. That key is not declared, so that neither an
-- ACL nor a slot migration can fail the swap because of it.
local first = redis.call('GET', KEYS[1]) == ARGV[3] and redis.pcall('ZRANGE', ARGV[#ARGV], '0', '0')[1]
if first then
	local channel, value = string.match(first, '^(%S+) %d+ (.*)$')
	redis.pcall('PUBLISH', channel, 'next ' .. ARGV[#ARGV - 1] .. ' ' .. value)
end
