description: Nodes execute requests, but their replies are lost for a moment. The attempts that fail must be rolled back, or their keys block the lock for a long TTL.
scale: true
nodes: 5
clients: 2
ttl: 16s # a key of the first fault outlasts the duration and the recovery
hold: {min: 60ms, max: 120ms} # shorter than a fault, so that an attempt finds the lock free
duration: 7s
recovery: 6s
min_grants: 2
faults:
  - {fault: drop-reply, at: 1s, for: 200ms, every: 3s, nodes: majority}
  - {fault: drop-reply, at: 2500ms, for: 200ms, every: 3s, nodes: all}
