description: Client 2 reaches only three of five nodes. While it holds the lock, client 1 must not get the lock from the other two, whether the three refuse it or do not answer it.
scale: true
nodes: 5
clients: 2
hold: {min: 200ms, max: 400ms}
duration: 14s
min_grants: 4
faults:
  - {fault: reset, at: 1s, for: 12s, nodes: 1-2, clients: 2}
  # Client 1 first reaches all nodes. It then gets errors from nodes 3 to 5, and then no replies.
  - {fault: reset, at: 5s, for: 3s, nodes: 3-5, clients: 1}
  - {fault: partition, at: 9s, for: 4s, nodes: 3-5, clients: 1}
