description: Client 1 restarts while three of five nodes are down. It must still need a majority of all five when they return.
scale: true
nodes: 5
clients: 2
hold: {min: 400ms, max: 600ms}
duration: 10s
min_grants: 2
faults:
  - {fault: kill, at: 1s, for: 4s, nodes: 3-5}
  - {fault: crash-client, at: 2s, clients: 1}
