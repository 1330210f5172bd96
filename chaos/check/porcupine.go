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
	Legal   Result = "legal"   // the clients can have held the lock one after the other
	Illegal Result = "illegal" // they cannot
	Unknown Result = "unknown" // the search ended at its limit of steps
)

// An Opinion is the result of [Porcupine].
type Opinion struct {
	Result     Result
	Operations int
	Segments   int // independent parts
	Steps      int // of the model
	Findings   Findings
}

const (
	// segmentSize is how many beliefs are checked together, if they can be cut.
	segmentSize = 32
	// maxSteps limits the search in one segment. A legal segment takes at most about the
	// third power of its size: for each position, which client comes next, and which
	// operations cannot follow.
	maxSteps    = 1 << 18
	searchLimit = "the linearizability check reached its limit"
)

// Porcupine asks a linearizability checker whether the history is possible with one lock
// per name. It is a second opinion on Overlaps, by an independent algorithm.
//
// Each belief becomes two operations on a lock that is free or held by one belief. Acquire
// takes effect at some time between Begin and the belief's start; release at some time
// between the belief's end and the return of Release, or at the belief's end if it ended in
// another way. Acquire needs a free lock, release the lock of its own belief. The belief
// itself lies between both, so there is an order exactly if no two beliefs overlap. Calls
// that failed are not operations: a quorum lock may refuse although it is free.
//
// The search is exponential at worst. So each name is searched by itself, and cut into
// segments where the lock is free. Acquires and releases that reach across a cut end there;
// this changes nothing, since they may take effect at the ends of the belief as well. If more
// beliefs than segmentSize cannot be cut apart, their acquires and releases take no time at
// all, for the same reason. Each segment has a limit of steps, which unlike a time limit
// always gives the same answer for the same history. A segment that reaches the limit makes
// the result Unknown, unless another one is Illegal.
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

// disagreement returns a finding if porcupine and the overlap check disagree, which is a bug in one of
// them.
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

// A segment is a part of a lock's history before and after which it is free.
type segment struct {
	start, end time.Duration // from the first belief's start to the last one's end
	since      time.Duration // the lock is free from here to start
	until      time.Duration // and from end to here
	beliefs    []int
}

// segments cuts the history of a lock. Beliefs that last no time are left out:
// they overlap nothing, but a closed interval of a belief holds its ends.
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

// An operation is the beginning or the end of a belief.
type operation struct {
	kind   string
	belief int
}

const (
	acquire = "acquire"
	release = "release"
	free    = -1 // the state of a lock that no belief has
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

// check checks one segment within the limit of steps.
func (x *index) check(s segment) (Result, int) {
	steps := 0
	model := x.model()
	model.Step = func(state, input, _ any) (bool, any) {
		if steps++; steps > maxSteps {
			return false, state // no way on: the search ends soon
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
