package inject_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/inject"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
)

// Consecutive faults never overlap, however long a fault takes to end, and concurrent faults stay
// concurrent.
func TestFaultsDoNotPileUpIfRecoveryIsSlow(t *testing.T) {
	const second = time.Second
	p := &plan.Plan{Length: 20 * second, Steps: []plan.Step{
		{Fault: plan.Partition, At: 0, For: 19 * second, Nodes: []int{5}}, // concurrent with all other steps
		{Fault: plan.Kill, At: second, For: second, Nodes: []int{1, 2}},
		{Fault: plan.Kill, At: 2 * second, For: 2 * second, Nodes: []int{3, 4}}, // starts as the previous step ends
		{Fault: plan.Pause, At: 5 * second, For: second, Nodes: []int{1, 2}},
		{Fault: plan.Flush, At: 18 * second, Nodes: []int{3}},
	}}
	for heals, want := range map[time.Duration]string{
		0:          "partition 0-19s, kill 1-2s, kill 1-2s, kill 2-4s, kill 2-4s, pause 5-6s, pause 5-6s, flush 18-18s, ",
		4 * second: "partition 0-23s, kill 1-6s, kill 1-6s, kill 6-12s, kill 6-12s, pause 13-18s, pause 13-18s, flush 30-34s, ",
		// The remaining steps would start 80 s late, and are dropped.
		40 * second: "partition 0-59s, kill 1-42s, kill 1-42s, kill 42-84s, kill 42-84s, ",
	} {
		synctest.Test(t, func(t *testing.T) {
			start := time.Now()
			log := history.NewRecorder(func() time.Duration { return time.Since(start) })
			schedule := inject.Schedule{Plan: p, Log: log, Begin: func(*plan.Step, int) (func(), error) {
				return func() { time.Sleep(heals) }, nil
			}}
			require.NoError(t, schedule.Run(t.Context()))
			got := ""
			events := log.Events()
			for _, e := range events {
				if e.Kind != history.Fault {
					continue
				}
				for _, end := range events {
					if end.Kind == history.Heal && end.Node == e.Node && end.Fault == e.Fault {
						got += fmt.Sprintf("%s %.0f-%.0fs, ", e.Fault, e.At.Seconds(), end.At.Seconds())
					}
				}
			}
			require.Equal(t, want, got)
		})
	}
}
