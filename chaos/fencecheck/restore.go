package main

// isRestore reports whether it is a call of RaiseFence: those ask for no number.
func (a *attempt) isRestore() bool { return a.phase != idle && a.floor == 0 }

// restore begins a call of RaiseFence, by a client that has read the greatest fence in the store.
func (x *expansion) restore(a int) {
	e := x.addEdge(restores, a, 0)
	e.number = x.from.greatestFence()
	e.state.attempts[a] = attempt{phase: restoring, above: e.number}
	e.state.left.restoreDue = false
}

// restored ends the call. From then on its number is what Theorem 1 calls the fence of an earlier lock.
func (x *expansion) restored(a int) {
	need := x.quorum()
	if x.RaiseLess {
		need--
	}
	if x.raised(a) < need {
		return
	}
	e := x.addEdge(restored, a, 0)
	e.number = x.from.attempts[a].above
	e.state.attempts[a].phase, e.state.attempts[a].fence = over, e.number
	x.close(e)
}
