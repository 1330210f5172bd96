description: The replies to the holder are delayed by 15% of the TTL, while it keeps the lock for more than three TTLs.
nodes: 1
clients: 3
ttl: 2s
hold: {min: 6500ms, max: 7s}
duration: 21s
faults:
  - {fault: slow, at: 500ms, for: 6s, every: 7s, nodes: 1, clients: holder, by: 300ms}
