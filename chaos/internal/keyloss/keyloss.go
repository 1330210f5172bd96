// Package keyloss defines the column of plan.Faults that says which keys a fault makes a node lose.
// The column is for the packages of this module, and is not part of the API of package plan.
package keyloss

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

func (k Kind) kind() Kind { return k }

// Of returns the Kind of a plan.Fault, which embeds it as an unexported field.
func Of(fault interface{ kind() Kind }) Kind { return fault.kind() }
