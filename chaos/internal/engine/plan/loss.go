package plan

// A Loss says which keys a fault deletes. Clock faults, which make keys expire early, delete none.
type Loss int

// The values of Loss.
const (
	NoLoss         Loss = iota
	LossAtRestart       // the node restarts without its latest keys
	LossOfAll           // the running node loses all keys
	LossOfLocks         // the running node loses the lock keys of package redlock, and keeps other keys
	LossOfCounters      // the running node loses the fencing counters of package redlock, and keeps its locks
)

// LossOf returns the Loss of the named fault.
func LossOf(fault string) Loss {
	switch fault {
	case RestartForget, RestartLate, RestartStale:
		return LossAtRestart
	case Flush:
		return LossOfAll
	case Evict:
		return LossOfLocks
	case LoseFences:
		return LossOfCounters
	default:
		return NoLoss
	}
}
