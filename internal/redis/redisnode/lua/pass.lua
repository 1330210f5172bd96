-- KEYS[1] key, ARGV[1] value. If the value may be queued, ARGV[2] (TTL in ms) and ARGV[3] (channel)
-- identify its queue entry. Returns 1 if it deleted the key, 2 if it released the key to the next
-- waiter, 3 if it granted an absent key to the next waiter, and nil if the key stays absent. If
-- the key has another value, returns that value.
local place = ARGV[3] and ARGV[3] .. ' ' .. ARGV[2] .. ' ' .. ARGV[1]
local refused = place and type(redis.pcall('ZREM', queue, place)) ~= 'number'
local found = redis.call('GET', KEYS[1])
if found and found ~= ARGV[1] then
	-- If the server rejects writes and the entry remains, raise that error, so that the client
	-- retries. On the other paths, DEL raises it.
	if refused and type(redis.pcall('ZRANK', queue, place)) == 'number' then
		redis.call('ZREM', queue, place)
	end
	return string.sub(found, 1, 256)
end
if pass() then
	return found and 2 or 3
end
redis.call('DEL', KEYS[1])
return found and 1
