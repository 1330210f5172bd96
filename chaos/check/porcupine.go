package check

import (
	"fmt"
	"math"
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/quorumlock/redlock/chaos/history"
)

// A Result is the verdict of the linearizability check.
type Result string

// The results.
const (
	Legal   Result = "legal"   // the history is linearizable
	Illegal Result = "illegal" // the history is not linearizable
	Unknown Result = "unknown" // the search reached its step limit
)

// An Opinion is the result of [Porcupine].
type Opinion struct {
	Result     Result
	Operations int
	Segments   int // the parts of the history that were checked independently
	Steps      int // the model steps that the search took
	Findings   Findings
}

const (
	// segmentSize is the number of hold intervals after which a segment ends, as soon as the lock
	// is free.
	segmentSize = 32
	// maxSteps limits the search in one segment. For a linearizable segment, the number of steps is
	// at most about the cube of its size: at each position the search may try every client, and
	// then every operation that cannot follow.
	maxSteps    = 1 << 18
	searchLimit = "the linearizability check reached its limit"
)

// Porcupine checks whether the history is linearizable with respect to one mutex per lock name. It
// cross-checks [Overlaps] with an independent algorithm.
//
// Each hold interval becomes two operations. The acquire takes effect between the start of the call
// and the start of the interval, and needs a free lock. The release takes effect between the end of
// the interval and the return of Release, or at the end of the interval if the lock was not
// released. The interval lies between its two operations, so the history is linearizable exactly if
// no two intervals overlap. Failed calls are not operations, because a quorum lock may refuse a
// caller even when it is free.
//
// The search takes exponential time in the worst case, so each lock's history is split into
// segments at times when the lock is free. An operation that crosses a segment boundary is cut off
// there. In a segment with more than segmentSize intervals, all operations are instantaneous.
// Neither changes the result, because an operation can always take effect at the edge of its
// interval. Each segment has a step limit, which is deterministic, unlike a time limit. A segment
// that reaches the limit makes the result Unknown, unless another segment is Illegal.
func Porcupine(h *history.History) Opinion { return newIndex(h).opinion() }

func (x *index) opinion() Opinion {
	o := Opinion{Result: Legal}
	for _, n := range x.Locks {
		for _, s := range x.segments(n) {
			result, steps := x.check(s)
			o.Segments++
			o.Operations += 2 * len(s.beliefs)
			o.Steps += steps
			switch result {
			case Illegal:
				o.Result = Illegal
				o.Findings.add(x.illegal(n, s))
			case Unknown:
				if o.Result == Legal {
					o.Result = Unknown
				}
			}
		}
	}
	o.Findings.sort()
	return o
}

// disagreement returns a finding if porcupine and the overlap check disagree, which is a bug in one
// of them.
func (o *Opinion) disagreement(overlaps Findings) (f Findings) {
	if o.Result != Unknown && (o.Result == Illegal) != (overlaps.Count > 0) {
		f.add(Finding{Check: CheckPorcupine, Text: fmt.Sprintf("the linearizability check finds the history %s, but there are %d overlaps: one of the two checks is wrong",
			o.Result, overlaps.Count)})
	}
	return f
}

func (x *index) illegal(n *history.Lock, s segment) Finding {
	return Finding{
		Check: CheckPorcupine, Name: n.Name, From: s.start, To: s.end,
		Text: fmt.Sprintf("the acquires and releases of these %d holders of %q are not linearizable", len(s.beliefs), n.Name),
	}
}

// A segment is a part of a lock's history. The lock is free at both of its boundaries.
type segment struct {
	start, end time.Duration // from the start of the first hold interval to the last end
	since      time.Duration // the lock is free between since and start
	until      time.Duration // the lock is free between end and until
	beliefs    []int
}

// segments splits the history of a lock into segments. It omits empty hold intervals. They overlap
// nothing, but porcupine would reject one that lies inside another interval.
func (x *index) segments(n *history.Lock) []segment {
	var all []segment
	var s segment
	for _, i := range n.Beliefs {
		b := &x.Beliefs[i]
		if b.From == b.To {
			continue
		}
		if len(s.beliefs) >= segmentSize && b.From >= s.end {
			s.until = b.From
			all = append(all, s)
			s = segment{since: s.end}
		}
		if len(s.beliefs) == 0 {
			s.start = b.From
		}
		s.beliefs = append(s.beliefs, i)
		s.end = max(s.end, b.To)
	}
	if len(s.beliefs) > 0 {
		s.until = math.MaxInt64
		all = append(all, s)
	}
	return all
}

func (x *index) operations(s segment) []porcupine.Operation {
	all := make([]porcupine.Operation, 0, 2*len(s.beliefs))
	for _, i := range s.beliefs {
		b := &x.Beliefs[i]
		asked, released := b.From, b.To
		if len(s.beliefs) <= segmentSize {
			asked = min(max(b.Asked, s.since), b.From)
		}
		if len(s.beliefs) <= segmentSize && b.Ended == history.Release {
			released = max(b.To, min(b.Released, s.until))
		}
		all = append(all,
			porcupine.Operation{
				ClientId: b.Client, Input: operation{acquire, i},
				Call: int64(asked), Return: int64(b.From),
			},
			porcupine.Operation{
				ClientId: b.Client, Input: operation{release, i},
				Call: int64(b.To), Return: int64(released),
			})
	}
	return all
}

// An operation is the acquire or the release of one hold interval.
type operation struct {
	kind   string
	belief int
}

const (
	acquire = "acquire"
	release = "release"
	free    = -1 // the model's state while the lock has no holder
)

// step is the lock's sequential specification.
func step(state, input any) (bool, any) {
	op, holder := input.(operation), state.(int)
	switch {
	case op.kind == acquire && holder == free:
		return true, op.belief
	case op.kind == release && holder == op.belief:
		return true, free
	}
	return false, state
}

func (x *index) check(s segment) (Result, int) {
	steps := 0
	model := x.model()
	model.Step = func(state, input, _ any) (bool, any) {
		if steps++; steps > maxSteps {
			return false, state // rejecting every step ends the search quickly
		}
		return step(state, input)
	}
	switch ok := porcupine.CheckOperations(model, x.operations(s)); {
	case ok:
		return Legal, steps
	case steps > maxSteps:
		return Unknown, maxSteps
	}
	return Illegal, steps
}

func (x *index) model() porcupine.Model {
	return porcupine.Model{
		Init: func() any { return free },
		Step: func(state, input, _ any) (bool, any) { return step(state, input) },
		Hash: func(state any) uint64 { return uint64(state.(int)) + 1 },
		DescribeOperation: func(input, _ any) string {
			op := input.(operation)
			return fmt.Sprintf("%s %q (token %s)", op.kind, x.Beliefs[op.belief].Name, short(x.Beliefs[op.belief].Token))
		},
		DescribeState: func(state any) string {
			if state.(int) == free {
				return "free"
			}
			b := &x.Beliefs[state.(int)]
			return fmt.Sprintf("held by %s (token %s)", history.Owner(b.Client), short(b.Token))
		},
	}
}
