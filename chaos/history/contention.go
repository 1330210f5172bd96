package history

// Contended returns the number of contended calls. A call is contended if another client requested
// or held the same lock at any time during the call.
func (v *Intervals) Contended() (count int) {
	for _, l := range v.Locks {
		count += v.contended(l)
	}
	return count
}

func (v *Intervals) contended(l *Lock) (count int) {
	all, by := &Overlay{}, map[int]*Overlay{}
	claim := func(client int, s Span) {
		if by[client] == nil {
			by[client] = &Overlay{}
		}
		all.Add(s)
		by[client].Add(s)
	}
	for _, i := range l.Calls {
		claim(v.Calls[i].Client, v.Calls[i].Span)
	}
	for _, i := range l.HoldIntervals {
		claim(v.HoldIntervals[i].Client, v.HoldIntervals[i].Span)
	}
	all.Sort()
	for _, o := range by {
		o.Sort()
	}
	for _, i := range l.Calls {
		c := &v.Calls[i]
		if all.Count(c.Span) > by[c.Client].Count(c.Span) {
			count++
		}
	}
	return count
}

// A Contention counts contended calls while the run is in progress. It counts only calls that are
// already contended when they begin, so its count never exceeds [Intervals.Contended].
type Contention struct {
	Calls int // contended calls so far

	claims map[claim]int // number of pending calls and held locks, by client and name
}

// A claim identifies a client and a lock name that the client requests or holds.
type claim struct {
	client int
	name   string
}

// Follow updates the count with a client's event.
func (c *Contention) Follow(e *Event) {
	if c.claims == nil {
		c.claims = map[claim]int{}
	}
	own := claim{e.Client, e.Name}
	switch e.Kind {
	case Begin:
		for other, n := range c.claims {
			if n > 0 && other.name == own.name && other.client != own.client {
				c.Calls++
				break
			}
		}
		c.claims[own]++
	case Failed, Release, Lost:
		c.claims[own]--
	case Crash:
		for other := range c.claims {
			if other.client == own.client {
				delete(c.claims, other)
			}
		}
	}
}
