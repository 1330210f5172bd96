description: The nodes' clocks run 1% fast, and their replies are delayed by 20 ms. The validity that the lock claims must allow for both.
scale: true
require: validity
nodes: 3
clients: 2
hold: {min: 20ms, max: 120ms}
duration: 9s
faults:
  - {fault: clock-rate, nodes: all, rate: 1.01}
  # The delay must fit within the lock's node timeout, or no delayed call succeeds.
  - {fault: slow, at: 1s, for: 7s, nodes: all, by: 20ms}
