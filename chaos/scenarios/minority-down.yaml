description: Each node in turn hangs or is down for more than seven TTLs, and the lock must still be granted.
scale: true # below a TTL of 1 s, the faults are too short for a verdict
require: grants
nodes: 3
min_grants: 5
faults:
  - {fault: pause, at: 1s, for: 15s, nodes: 1}
  - {fault: kill, at: 17s, for: 15s, nodes: 2}
  - {fault: pause, at: 33s, for: 15s, nodes: 3}
