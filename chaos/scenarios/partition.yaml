description: One client loses the majority, then all clients lose one node, then all lose the majority.
scale: true
nodes: 3
faults:
  - {fault: partition, at: 1s, for: 2s, nodes: [1, 2], clients: 1}
  - {fault: partition, at: 4s, for: 2s, nodes: 1}
  - {fault: partition, at: 7s, for: 1s, nodes: [1, 2]}
