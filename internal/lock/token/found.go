package token

import (
	"github.com/quorumlock/redlock/internal/quote"
	"github.com/quorumlock/redlock/node"
)

// Found is another holder's value as a node reported it. The zero Found means that the node
// has no such value or did not report it.
type Found struct {
	Value Value // any bytes, possibly none
	Known bool
}

// Label returns the owner, with the marker's suffix if there is one, in a form that is
// safe to print. It returns "" if the value is not [Value.Valid].
func (f Found) Label() string {
	if !f.Value.Valid() {
		return ""
	}
	owner, marker := f.Value.Owner()
	if marker {
		owner += node.MarkSuffix
	}
	return quote.IfNeeded(owner, MaxOwner+len(node.MarkSuffix))
}

// String returns the label or, if there is none, the beginning of the value.
func (f Found) String() string {
	if label := f.Label(); label != "" {
		return label
	}
	return "value " + quote.Always(string(f.Value), quote.MaxValue)
}

// A Tally finds the value that the most nodes reported. The zero Tally is empty.
type Tally struct {
	Top   Found // the most common value; in a tie, the first to reach Count
	Count int   // how many nodes reported Top

	counts map[Value]int
}

// Add counts f if it is known.
func (t *Tally) Add(f Found) {
	if !f.Known {
		return
	}
	if t.counts == nil {
		t.counts = make(map[Value]int, 1)
	}
	t.counts[f.Value]++
	if n := t.counts[f.Value]; n > t.Count {
		t.Top, t.Count = f, n
	}
}
