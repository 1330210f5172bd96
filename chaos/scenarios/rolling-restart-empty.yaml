description: The nodes restart one after another without their data, and the holder must repair each in time. This breaks assumption A2.
scale: true
require: holds
nodes: 3
ttl: 20s
# A lock that is granted with a bare quorum just before a restart has no time for a repair. The clients
# start within the first second, and each hold spans three restarts, so no hold begins less than 350 ms
# before a restart. On real servers, each slow restart delays the later ones, which can use up that margin.
hold: {min: 4500ms, max: 4510ms}
duration: 15s
min_grants: 2
faults:
  - {fault: restart-forget, at: 1400ms, for: 300ms, every: 1500ms, nodes: rolling}
