package history

// Floors are the minimum activity that a run needs. A run with less activity is inconclusive.
type Floors struct {
	Attempts  int `json:"attempts"` // acquisition attempts (rounds of SETs)
	Grants    int `json:"grants"`
	Contended int `json:"contended"` // calls during which another client requested or held the same lock
	Faults    int `json:"faults"`    // faults that were observed to take effect
	Healed    int `json:"healed"`    // locks granted after all faults ended

	EachFault int `json:"each_fault,omitempty"` // like Faults, but for each kind of fault in the plan
	Crashes   int `json:"crashes,omitempty"`    // holder crashes whose recovery time was checked
	Work
	Mix Mix `json:"mix,omitzero"`

	// LossesWhileHeld is how often a node must lose its data while a client holds a lock.
	LossesWhileHeld int `json:"losses_while_held,omitempty"`

	// DuringFaults is how many locks must be granted while a fault is active.
	DuringFaults int `json:"during_faults,omitempty"`

	// MeetsHolds requires each fault to meet a hold that is long enough for the fault to break the lock.
	MeetsHolds bool `json:"meets_holds,omitempty"`
}

// Work counts the extensions and repairs of held locks, and the reuse of recovered nodes.
type Work struct {
	Extensions int `json:"extensions,omitempty"` // successful calls of Extend
	Renewals   int `json:"renewals,omitempty"`   // successful keep-alive extensions
	Heals      int `json:"heals,omitempty"`      // repair requests, if the backend records requests
	Returns    int `json:"returns,omitempty"`    // faults after which the node was used again, if keys are recorded
}

// Follow adds e to the counts. It does not update Returns.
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
