package history

import (
	"cmp"
	"time"
)

// A Key is the lifetime of a token's key on a node: from when the node set the key until the key
// was deleted, was replaced or expired. It is derived from Kept and Deleted events.
type Key struct {
	Span
	Node        int
	Name, Token string
	Client      int // the key's owner; 0 if unknown

	Set   time.Duration // when the node last set or extended the key
	Until time.Duration // the expiry as of Set, or the end of the history if the key has no TTL
	Ended Kind          // Deleted, Kept (replaced), or "" if the key expired or the history ended
	// Over is when the key's deletion or replacement was recorded, even if the key had expired
	// earlier. Without such an event, Over is the end of the history.
	Over time.Duration
}

// Keys returns all keys that nodes stored, sorted by start time.
func (v *Intervals) Keys() []Key {
	type place struct {
		node int
		name string
	}
	owners := map[string]int{}
	for i := range v.HoldIntervals {
		owners[v.HoldIntervals[i].Token] = v.HoldIntervals[i].Client
	}
	var all []Key
	open := map[place]int{} // for each node and name, the index of its current key
	end := func(p place, at time.Duration, by Kind) {
		if i, ok := open[p]; ok {
			all[i].end(at, by)
			delete(open, p)
		}
	}
	for i := range v.Events {
		e := &v.Events[i]
		p := place{e.Node, e.Name}
		k, isOpen := open[p]
		switch e.Kind {
		case Kept:
			until := max(e.Until, e.At)
			if e.Until == 0 {
				until = v.End
			}
			client := cmp.Or(e.Client, owners[e.Token])
			if isOpen && all[k].Token == e.Token && all[k].Client == client && all[k].To >= e.At {
				all[k].To, all[k].Set, all[k].Until = until, e.At, until
				continue
			}
			end(p, e.At, Kept)
			open[p] = len(all)
			all = append(all, Key{
				Span: Span{e.At, until}, Node: e.Node, Name: e.Name, Token: e.Token, Client: client, Set: e.At, Until: until,
			})
		case Deleted:
			if isOpen && all[k].Token == e.Token {
				end(p, e.At, Deleted)
			}
		}
	}
	for p := range open {
		end(p, v.End, "")
	}
	return all
}

// end ends the key, unless it has expired before.
func (k *Key) end(at time.Duration, by Kind) {
	k.Over = at
	if at < k.To {
		k.To, k.Ended = at, by
	}
}
