package scenario

// A Bill is a number of commands, summed over all nodes.
type Bill struct{ Acquire, Extend, Release int }

// Total returns the sum.
func (b Bill) Total() int { return b.Acquire + b.Extend + b.Release }

// Times returns the bill multiplied by n.
func (b Bill) Times(n int) Bill { return Bill{n * b.Acquire, n * b.Extend, n * b.Release} }

// PairBill predicts the cost of acquiring and releasing a lock on n nodes: one command
// per node for each.
func PairBill(n int) Bill { return Bill{Acquire: n, Release: n} }

// JobBill predicts the cost of a lock with the given number of extensions.
func JobBill(n, extensions int) Bill {
	return Bill{Acquire: n, Extend: n * extensions, Release: n}
}

// FailedBill predicts the cost of an attempt on a held lock: one request and one rollback
// per node.
func FailedBill(n int) Bill { return Bill{Acquire: n, Release: n} }

// AttemptsBill predicts the most that attempts can cost of which some won and
// were released.
func AttemptsBill(n, attempts int) Bill { return PairBill(n).Times(attempts) }

// HandoffBill predicts the cost of a lock that a waiting client gets from another client:
// one command to join a node's queue, then an acquisition and a release on all nodes.
func HandoffBill(n int) Bill { return Bill{Acquire: 1 + n, Release: n} }

// SwapBill predicts the cost of a handoff within a client: one command per node replaces
// the token.
func SwapBill(n int) Bill { return Bill{Acquire: n} }

// localRun is the maximum number of consecutive handoffs within a client.
const localRun = 8

// WaitedBill predicts the cost and the number of locks in one run of local handoffs,
// including the handoff between clients that ends the run.
func WaitedBill(n, goroutines int) (bill Bill, locks int) {
	if goroutines == 1 {
		return HandoffBill(n), 1
	}
	run := SwapBill(n).Times(localRun)
	last := HandoffBill(n)
	return Bill{Acquire: run.Acquire + last.Acquire, Release: last.Release}, localRun + 1
}

// Extensions returns how often a lock is extended during hold, excluding both ends.
func Extensions(hold, every int) int { return max(hold-1, 0) / every }
