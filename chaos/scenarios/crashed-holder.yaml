description: The holder crashes without releasing its lock, which must expire.
scale: true
nodes: 3
faults:
  - {fault: crash-client, at: 1s, every: 5s, clients: holder}
