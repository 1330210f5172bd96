package check

import (
	"fmt"
	"io"
	"slices"
	"sync/atomic"

	"github.com/anishathalye/porcupine"

	"github.com/quorumlock/redlock/chaos/history"
)

const (
	drawnBefore = 8  // hold intervals shown before the first overlap of a segment
	drawnAfter  = 24 // hold intervals shown from that overlap on
	drawnParts  = 6  // segments shown
)

// Draw writes porcupine's visualization of a history as an HTML page. It shows the events around
// overlaps, or the start of the run if there are none. Each client has a row, and the times at
// which it held a lock are shown below the rows.
func Draw(h *history.History, w io.Writer) error {
	x := newIndex(h)
	var bad, good []segment
	for _, n := range x.Locks {
		for _, s := range x.segments(n) {
			switch {
			case len(bad) < drawnParts && x.overlapping(&s):
				bad = append(bad, s)
			case len(good) < drawnParts:
				good = append(good, s)
			}
		}
	}
	drawn := slices.Concat(bad, good)
	drawn = drawn[:min(len(drawn), drawnParts)]

	var parts [][]porcupine.Operation
	var beliefs []porcupine.Annotation
	for i, s := range drawn {
		parts = append(parts, x.operations(s))
		colour := "#c8e6c9"
		if i < len(bad) {
			colour = "#ffcdd2"
		}
		for _, j := range s.beliefs {
			b := &x.Beliefs[j]
			beliefs = append(beliefs, porcupine.Annotation{
				Tag: history.Owner(b.Client) + " holds", Start: int64(b.From), End: int64(b.To),
				Description:     fmt.Sprintf("%q, token %s", b.Name, short(b.Token)),
				Details:         fmt.Sprintf("%v to %v", b.From, b.To),
				BackgroundColor: colour,
			})
		}
	}
	model := x.model()
	limited := model // all parts are small and are searched concurrently, with one step limit
	var steps atomic.Int64
	limited.Step = func(state, input, _ any) (bool, any) {
		if steps.Add(1) > maxSteps {
			return false, state
		}
		return step(state, input)
	}
	limited.Partition = func([]porcupine.Operation) [][]porcupine.Operation { return parts }
	_, info := porcupine.CheckOperationsVerbose(limited, nil, 0)
	info.AddAnnotations(beliefs)
	if err := porcupine.Visualize(model, info, w); err != nil {
		return fmt.Errorf("check: draw: %w", err)
	}
	return nil
}

// overlapping trims the segment to the part that is drawn, and reports whether it contains an
// overlap.
func (x *index) overlapping(s *segment) bool {
	at, end := -1, s.start
	for i, j := range s.beliefs {
		if b := &x.Beliefs[j]; b.From < end {
			at = i // the earlier intervals are disjoint, so b overlaps its predecessor
			break
		} else {
			end = b.To
		}
	}
	first := max(at-drawnBefore, 0)
	s.beliefs = s.beliefs[first:min(len(s.beliefs), max(at, 0)+drawnAfter)]
	if first > 0 {
		// Start where the lock is free, or held during an interval that is not drawn.
		s.since = x.Beliefs[s.beliefs[0]].From
	}
	return at >= 0
}
