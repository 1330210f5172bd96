description: The nodes restart one after another without their data, and the holder must repair each in time. This breaks assumption A2.
scale: true
require: holds
nodes: 3
ttl: 20s
# Each hold spans three restarts, and begins between two. A lock that is granted with a bare quorum just
# before a restart has no time for a repair.
hold: {min: 4500ms, max: 4550ms}
duration: 15s
min_grants: 2
faults:
  - {fault: restart-forget, at: 750ms, for: 300ms, every: 1500ms, nodes: rolling}
