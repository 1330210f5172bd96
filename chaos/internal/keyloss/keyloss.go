// Package keyloss says which keys each fault of package plan makes a node lose.
package keyloss

import "github.com/quorumlock/redlock/chaos/plan"

// A Kind says which keys a fault deletes. Clock faults, which make keys expire early, delete none.
type Kind int

// The values of Kind.
const (
	None      Kind = iota
	AtRestart      // the node restarts without its latest keys
	All            // the running node loses all keys
	Locks          // the running node loses the lock keys of package redlock, and keeps other keys
	Counters       // the running node loses the fencing counters of package redlock, and keeps its locks
)

// Of returns the Kind of the named fault.
func Of(fault string) Kind {
	switch fault {
	case plan.RestartForget, plan.RestartLate, plan.RestartStale:
		return AtRestart
	case plan.Flush:
		return All
	case plan.Evict:
		return Locks
	case plan.LoseFences:
		return Counters
	default:
		return None
	}
}
