description: The only node resets its connections for a tenth of the TTL at a time, and holders must keep their locks for two TTLs.
scale: true
require: holds
nodes: 1
clients: 2
hold: {min: 4s, max: 4500ms}
duration: 20s
faults:
  - {fault: reset, at: 1s, for: 200ms, every: 800ms, nodes: 1}
