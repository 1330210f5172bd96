description: Two of five nodes are killed every two seconds, and restart with their data.
nodes: 5
faults:
  - {fault: kill, at: 1s, for: 1s, every: 2s, nodes: minority}
