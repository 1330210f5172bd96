description: The holder reaches only two of five nodes for longer than the TTL. It must give up the lock instead of extending it.
scale: true
nodes: 5
clients: 2
hold: {min: 4s, max: 4500ms}
duration: 12s
recovery: 8s
min_grants: 2
faults:
  - {fault: reset, at: 500ms, for: 4s, every: 5s, nodes: majority, clients: holder}
