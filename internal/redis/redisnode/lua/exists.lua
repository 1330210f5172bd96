-- This file is prepended to swap.lua for Command.MustExist. It returns nil if KEYS[1] is absent.
if not redis.call('GET', KEYS[1]) then
	return false
end
