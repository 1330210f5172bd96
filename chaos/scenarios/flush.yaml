description: The quorums of two clients share only node 1, which keeps losing its data. This breaks assumption A2.
scale: true
nodes: 3
clients: 2
hold: {min: 300ms, max: 600ms}
min_grants: 10
faults:
  - {fault: partition, at: 1s, nodes: 3, clients: 1}
  - {fault: partition, at: 1s, nodes: 2, clients: 2}
  - {fault: flush, at: 2s, every: 500ms, nodes: 1}
