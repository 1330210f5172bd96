description: Each node in turn resets connections, while holders keep their locks for longer than the TTL.
scale: true
nodes: 3
hold: {min: 2s, max: 3s}
duration: 20s
faults:
  - {fault: reset, at: 1s, for: 5s, every: 6s, nodes: rolling}
