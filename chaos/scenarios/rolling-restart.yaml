description: The nodes restart one after another, and keep their data.
scale: true
nodes: 3
faults:
  - {fault: kill, at: 1s, for: 1s, every: 1500ms, nodes: rolling}
