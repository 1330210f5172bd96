description: Two of five nodes are down for more than six TTLs, and the other three must still grant the lock.
scale: true
require: grants
nodes: 5
hold: {min: 200ms, max: 400ms}
min_grants: 5
faults:
  - {fault: kill, at: 1s, for: 13s, nodes: minority}
