description: The holder is paused for longer than the TTL, and then continues its work. This breaks assumption A4.
scale: true
nodes: 3
faults:
  - {fault: pause-client, at: 1s, for: 3s, every: 4s, clients: holder}
