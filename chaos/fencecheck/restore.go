package main

// isRestore reports whether a is a call of RaiseFence. Such a call has no first round, so its floor
// is zero.
func (a *attempt) isRestore() bool { return a.phase != idle && a.floor == 0 }

// restore begins a call of RaiseFence with the highest fencing token granted so far.
func (x *expansion) restore(a int) {
	e := x.addEdge(restores, a, 0)
	e.number = x.from.greatestFence()
	e.state.attempts[a] = attempt{phase: restoring, above: e.number}
	e.state.left.restoreDue = false
}

// restored ends a call of RaiseFence once enough nodes have raised their counters. From then on,
// the order property treats the call's value as the token of an earlier lock.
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
