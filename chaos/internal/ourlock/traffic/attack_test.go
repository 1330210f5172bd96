package traffic

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/cluster"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
	"github.com/quorumlock/redlock/chaos/internal/ourlock/traffic/worker"
)

// inspected is a fake cluster that reports a fixed set of keys and ignores faults.
type inspected struct {
	cluster.Cluster
	found []history.Event
}

func (s *inspected) Inspect(context.Context, []string) []history.Event { return s.found }

func (s *inspected) Begin(*plan.Step, int) (end func(), err error) {
	return func() {}, nil
}

// Flushing a minority is all the data loss that assumption A2 allows, so the step must be skipped
// if any other node lacks the holder's key.
func TestAnIfHeldStepRunsOnlyIfAllOtherNodesHaveTheKey(t *testing.T) {
	found := func(token string, nodes ...int) (events []history.Event) {
		for _, n := range nodes {
			events = append(events, history.Event{Kind: history.Found, Name: plan.NameOf(1), Token: token, Node: n})
		}
		return events
	}
	p := &plan.Plan{Length: time.Second, Nodes: 5, Names: 1, Steps: []plan.Step{
		{Fault: plan.Flush, At: 100 * time.Millisecond, Nodes: []int{1, 4}, IfHeld: true},
	}}
	for _, test := range []struct {
		what  string
		found []history.Event
		want  int
	}{
		{"all have it", found("a", 1, 2, 3, 4, 5), 2},
		{"those that are spared have it", found("a", 2, 3, 5), 2},
		{"one of these has not", found("a", 1, 2, 4, 5), 0},
		{"one of these has another's", append(found("a", 1, 2, 3, 4), found("b", 5)...), 0},
		{"it is free", nil, 0},
	} {
		t.Run(test.what, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				start := time.Now()
				log := history.NewRecorder(func() time.Duration { return time.Since(start) })
				r := &run{Run: &worker.Run{Log: log, Plan: p}, cluster: &inspected{found: test.found}}
				require.NoError(t, r.attack(t.Context()))
				require.Equal(t, test.want, log.Counts()[history.Fault])
			})
		})
	}
}
