description: The nodes restart one after another without their data, and the holder must repair each in time. This breaks assumption A2.
scale: true
require: holds
nodes: 3
ttl: 20s
hold: {min: 4s, max: 4500ms}
duration: 15s
min_grants: 2
faults:
  - {fault: restart-forget, at: 500ms, for: 300ms, every: 1500ms, nodes: rolling}
