description: The holder's extension and release arrive after its lock has expired. They must not affect the next holder's keys.
scale: true
nodes: 3
clients: 4
hold: {min: 1200ms, max: 1400ms} # a holder extends its lock once
duration: 14s
recovery: 6s
min_grants: 3
faults:
  - {fault: late-deliver, at: 500ms, for: 1500ms, every: 3500ms, nodes: all, clients: holder, by: 1400ms}
