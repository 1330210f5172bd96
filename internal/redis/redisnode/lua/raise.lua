-- KEYS[1] fencing counters, ARGV[1] the counter's field, ARGV[2] a fencing token.
-- Raises the counter to at least that token, and returns 1.
if tonumber(redis.call('HGET', KEYS[1], ARGV[1]) or 0) < tonumber(ARGV[2]) then
	redis.call('HSET', KEYS[1], ARGV[1], ARGV[2])
end
return 1
