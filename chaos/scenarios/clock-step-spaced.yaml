description: The quorums of two clients share only node 1, whose clock steps past the TTL every 3 s. This breaks assumption A1.
scale: true
nodes: 3
clients: 2
hold: {min: 1s, max: 1400ms}
duration: 15s
faults:
  - {fault: partition, at: 1s, nodes: 3, clients: 1}
  - {fault: partition, at: 1s, nodes: 2, clients: 2}
  - {fault: clock-jump, at: 2s, every: 3s, nodes: 1, by: 3s}
