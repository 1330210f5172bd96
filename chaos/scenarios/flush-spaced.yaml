description: The quorums of two clients share only node 1, which loses its data every 3 s. This breaks assumption A2.
scale: true
nodes: 3
clients: 2
hold: {min: 1s, max: 1400ms}
duration: 15s
faults:
  - {fault: partition, at: 1s, nodes: 3, clients: 1}
  - {fault: partition, at: 1s, nodes: 2, clients: 2}
  - {fault: flush, at: 2s, every: 3s, nodes: 1}
