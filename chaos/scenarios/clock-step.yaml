description: The quorums of two clients share only node 1, whose clock keeps stepping past the TTL. This breaks assumption A1.
scale: true
nodes: 3
clients: 2
hold: {min: 300ms, max: 600ms}
min_grants: 10
faults:
  - {fault: partition, at: 1s, nodes: 3, clients: 1}
  - {fault: partition, at: 1s, nodes: 2, clients: 2}
  - {fault: clock-jump, at: 2s, every: 500ms, nodes: 1, by: 3s}
