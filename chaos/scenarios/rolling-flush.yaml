description: The nodes are flushed one after another, and the holder must repair each in time. This breaks assumption A2.
scale: true
require: holds
nodes: 3
ttl: 20s
# The times are those of rolling-restart-empty. A lock that is granted with a bare quorum just before a
# flush has no time for a repair, so no hold begins less than 350 ms before a flush.
hold: {min: 4500ms, max: 4510ms}
duration: 15s
min_grants: 2
faults:
  - {fault: flush, at: 1400ms, every: 1500ms, nodes: rolling}
