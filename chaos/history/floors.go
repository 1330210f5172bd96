package history

// Floors are what a run must have seen at least to prove anything.
type Floors struct {
	Attempts  int `json:"attempts"` // rounds of SETs
	Grants    int `json:"grants"`
	Contended int `json:"contended"` // calls during which another client asked for that lock or held it
	Faults    int `json:"faults"`    // that were seen to take effect
	Healed    int `json:"healed"`    // locks granted after everything was healed

	EachFault int `json:"each_fault,omitempty"` // of each kind in the plan, that were seen to take effect
	Crashes   int `json:"crashes,omitempty"`    // of holders after which the lock had to be free in time
	Work
	Mix Mix `json:"mix,omitzero"`

	// LossesWhileHeld is how often a node must lose its data while a client holds a lock.
	LossesWhileHeld int `json:"losses_while_held,omitempty"`

	// DuringFaults is how many locks must be granted while a fault is active.
	DuringFaults int `json:"during_faults,omitempty"`
}

// Work is what clients did for the locks that they held.
type Work struct {
	Extensions int `json:"extensions,omitempty"` // by hand, that succeeded
	Renewals   int `json:"renewals,omitempty"`   // by keep-alive, that succeeded
	Heals      int `json:"heals,omitempty"`      // keys given back to nodes, as far as the backend records requests
	Returns    int `json:"returns,omitempty"`    // faults after which the node was used again, as far as nodes are watched
}

// Follow counts what e adds, except Returns.
func (w *Work) Follow(e *Event) {
	switch {
	case e.Kind == Extended && e.Class == OK && e.Auto:
		w.Renewals++
	case e.Kind == Extended && e.Class == OK:
		w.Extensions++
	case e.Kind == Prolongs && e.Text == AHeal:
		w.Heals++
	}
}
