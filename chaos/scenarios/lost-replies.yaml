description: Nodes execute requests, but their replies are lost for a moment. The attempts that fail must be rolled back, or their keys block the lock for a long TTL.
scale: true
nodes: 5
clients: 2
ttl: 15s # a key of the first fault outlasts the duration and the recovery
hold: {min: 60ms, max: 120ms} # shorter than a fault, so that an attempt finds the lock free
duration: 9s # leaves time for a client that waits 5 s for a reply
recovery: 6s
min_grants: 2
faults:
  - {fault: drop-reply, at: 1s, for: 200ms, nodes: majority}
  - {fault: drop-reply, at: 1500ms, for: 200ms, nodes: majority}
  - {fault: drop-reply, at: 2s, for: 200ms, nodes: all}
  - {fault: drop-reply, at: 2500ms, for: 200ms, nodes: all}
