description: The TTL is not a whole number of seconds, and a holder cannot extend its lock. Its keys must last as long as it claims.
scale: true
nodes: 3
clients: 5 # a client can pause for 1 s between attempts, and one attempt must fall into the last 900 ms
ttl: 6900ms # long enough for a slow lock, because a TTL that is set is never scaled up
hold: 6500ms
duration: 18s
min_grants: 2
faults:
  # This tests the TTL of an acquisition. The expiry check then tests that of an extension.
  - {fault: reset, for: 7s, nodes: all, clients: holder}
