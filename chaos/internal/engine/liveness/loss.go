package liveness

import (
	"cmp"
	"slices"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
)

// A Loss is a hold that ended before its holder released it.
type Loss struct {
	history.Span // from the grant until the holder noticed the loss
	history.Holding
}

// Losses returns the locks that their holders lost before the faults were over, in time order. A
// holder that a fault crashes or closes has not lost its lock.
func Losses(v *history.Intervals) (losses []Loss) {
	grants := map[history.Holding]*history.HoldInterval{}
	for i := range v.HoldIntervals {
		if b := &v.HoldIntervals[i]; b.Grant {
			grants[b.Holding] = b
		}
	}
	for i := range v.Events {
		e := &v.Events[i]
		if e.Kind != history.Lost || e.At >= v.Healed {
			continue
		}
		holding := history.Holding{Client: e.Client, Token: e.Token}
		granted := grants[holding].From
		// A command's hold ends at its last answered ping, which can precede the fault that kills it.
		// Look for that fault until the release has returned.
		released := cmp.Or(v.HoldIntervalOf(e).Released, v.End)
		if !isStopped(v, e.Client, history.Span{From: granted, To: released}) {
			losses = append(losses, Loss{Span: history.Span{From: granted, To: e.At}, Holding: holding})
		}
	}
	return losses
}

// Exposed returns the number of holds that overlapped a fault that their holders could survive.
func Exposed(v *history.Intervals) (count int) {
	for _, b := range v.HoldIntervals {
		threatens := func(e history.Episode) bool { return !stopsClient(e) && e.Meets(b.Span) }
		if b.Grant && slices.ContainsFunc(v.Faults, threatens) {
			count++
		}
	}
	return count
}

// isStopped reports whether a fault crashed or closed the client during s.
func isStopped(v *history.Intervals, client int, s history.Span) bool {
	return slices.ContainsFunc(v.Faults, func(e history.Episode) bool {
		return stopsClient(e) && e.Client == client && e.Meets(s)
	})
}

func stopsClient(e history.Episode) bool {
	return e.Fault == plan.CrashClient || e.Fault == plan.CloseClient
}
