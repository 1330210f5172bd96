package redlock

// Traces returns a Trace that calls the functions of several, in their order: for metrics
// and a log, say. A nil Trace counts as an empty one. A function that none of them has stays
// nil, and costs nothing.
func Traces(traces ...*Trace) *Trace {
	all := &Trace{}
	for _, t := range traces {
		if t == nil {
			continue
		}
		all.AcquireStart = both(all.AcquireStart, t.AcquireStart)
		all.Attempt = both(all.Attempt, t.Attempt)
		all.Numbered = both(all.Numbered, t.Numbered)
		all.Wait = both(all.Wait, t.Wait)
		all.AcquireDone = both(all.AcquireDone, t.AcquireDone)
		all.Extended = both(all.Extended, t.Extended)
		all.Ended = both(all.Ended, t.Ended)
		all.Released = both(all.Released, t.Released)
		all.Answered = bothOfNode(all.Answered, t.Answered)
		all.NodeChanged = bothOfNode(all.NodeChanged, t.NodeChanged)
		all.Healed = both(all.Healed, t.Healed)
		all.Orphan = bothOfNode(all.Orphan, t.Orphan)
		all.Lost = both(all.Lost, t.Lost)
		all.Suspect = both(all.Suspect, t.Suspect)
	}
	return all
}

// both returns a function that calls first and then second; either may be nil.
func both[A, B any](first, second func(A, B)) func(A, B) {
	switch {
	case first == nil:
		return second
	case second == nil:
		return first
	}
	return func(a A, b B) {
		first(a, b)
		second(a, b)
	}
}

// bothOfNode is both for what nodes do, which has no context.
func bothOfNode[Info any](first, second func(Info)) func(Info) {
	switch {
	case first == nil:
		return second
	case second == nil:
		return first
	}
	return func(i Info) {
		first(i)
		second(i)
	}
}
