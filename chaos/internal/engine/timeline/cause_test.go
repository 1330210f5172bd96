package timeline_test

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
	"github.com/quorumlock/redlock/chaos/internal/engine/report"
	"github.com/quorumlock/redlock/chaos/internal/engine/report/reporttest"
)

func TestThePrecedingFaultIsOneThatCanMatter(t *testing.T) {
	const early, recent, during = 1000 * ms, 4500 * ms, 5300 * ms
	type fault struct {
		name         string
		node, client int
		at           time.Duration
	}
	for name, c := range map[string]struct {
		faults []fault
		want   string
	}{
		"a used node":                      {[]fault{{plan.Kill, 1, 0, during}}, "kill on node 1"},
		"an unused node":                   {[]fault{{plan.Flush, 5, 0, during}}, ""},
		"a used node before an unused one": {[]fault{{plan.Kill, 1, 0, recent}, {plan.Kill, 5, 0, during}}, "kill on node 1"},
		"an early kill":                    {[]fault{{plan.Kill, 1, 0, early}}, ""},
		"an early flush":                   {[]fault{{plan.Flush, 1, 0, early}}, "flush on node 1"},
		"an early clock jump":              {[]fault{{plan.ClockJump, 1, 0, early}}, "clock-jump on node 1"},
		"a holder":                         {[]fault{{plan.PauseClient, 0, 1, during}}, "pause-client on client-1"},
		"another client":                   {[]fault{{plan.PauseClient, 0, 3, during}}, ""},
		"a holder's connection":            {[]fault{{plan.Partition, 1, 2, during}}, "partition on node 1"},
		"another client's connection":      {[]fault{{plan.Partition, 1, 3, during}}, ""},
		"another client's late request":    {[]fault{{plan.LateDeliver, 1, 3, early}}, "late-deliver on node 1"},
		"a fault after the overlap":        {[]fault{{plan.Flush, 1, 0, 7000 * ms}}, ""},
	} {
		s := reporttest.NewScript(history.Header{Nodes: 5, Clients: 3, UnusedNodes: []int{5}})
		s.Session(1, "job", 5000*ms, 5010*ms, 6010*ms, 0)
		s.Session(2, "job", 5500*ms, 5510*ms, 6510*ms, 0)
		for _, f := range c.faults {
			s.Fault(f.name, f.node, f.client, f.at, f.at+100*ms)
		}
		overlap := report.Mark{Kind: report.Overlap, Name: "job", From: 5510 * ms, To: 6010 * ms, Clients: []int{1, 2}}
		seen := texts(draw(t, report.Run{History: s.Done(8000 * ms), Marks: []report.Mark{overlap}}), "seen")
		_, named, _ := strings.Cut(strings.Join(seen, " "), "Preceding fault: ")
		named, _, _ = strings.Cut(named, " at ")
		assert.Equal(t, c.want, named, name)
	}
}
