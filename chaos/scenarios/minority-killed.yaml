description: A minority of the nodes is killed every two seconds, and restarts with its data.
scale: true
nodes: 5
faults:
  - {fault: kill, at: 1s, for: 1s, every: 2s, nodes: minority}
