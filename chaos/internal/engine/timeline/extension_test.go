package timeline_test

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/report"
	"github.com/quorumlock/redlock/chaos/internal/engine/report/reporttest"
)

// extending is a run in which client 3 extends a lock 1,000 times, and client 2 later acquires the
// lock during a failed extension of client 1.
func extending() report.Run {
	s := reporttest.NewScript(history.Header{Plan: "extending", Nodes: 3, Quorum: 2, Clients: 3})
	extend := func(client int, name string, from, to time.Duration, class string) {
		s.Add(to, history.Event{Kind: history.Extended, Client: client, Name: name, Called: from, Class: class})
	}
	s.Session(3, "job", 0, 5*ms, 6000*ms, 5200*ms)
	for at := 100 * ms; at < 5100*ms; at += 5 * ms {
		extend(3, "job", at, at+ms, history.OK)
	}
	extend(3, "job", 2002*ms, 2003*ms, history.NoQuorum)
	s.Session(1, "job", 7000*ms, 7010*ms, 8000*ms, 7700*ms)
	extend(1, "job", 7200*ms, 7220*ms, history.OK)
	extend(1, "job", 7400*ms, 7550*ms, history.NoQuorum)
	extend(2, "other", 7100*ms, 7110*ms, history.OK)
	s.Session(2, "job", 7450*ms, 7500*ms, 8500*ms, 7800*ms)
	return report.Run{History: s.Done(10 * time.Second), Marks: []report.Mark{
		{Kind: report.Overlap, Name: "job", From: 7500 * ms, To: 7700 * ms, Clients: []int{1, 2}},
	}}
}

func TestSuccessfulAndFailedExtensionsDifferInShape(t *testing.T) {
	all := draw(t, extending())
	for _, part := range []string{"whole-run", "close-up"} {
		succeeded, failed := in(all, part+" client-1", "extended"), in(all, part+" client-1", "not-extended")
		require.Len(t, succeeded, 1, part)
		require.Len(t, failed, 1, part)
		assert.NotEqual(t, succeeded[0].Name, failed[0].Name)
	}
	assert.Empty(t, in(all, "client-2", "extended"), "it extended another lock")
	assert.Len(t, in(all, "legend", "extended"), 1)
	assert.Len(t, in(all, "legend", "not-extended"), 1)
	assert.True(t, slices.ContainsFunc(all, func(e element) bool {
		return e.Name == "title" && e.Text == "extension by client-1, 7.4 s to 7.55 s, failed: no quorum"
	}))
}

func TestDenseExtensionsAreSampledWithoutHidingAFailure(t *testing.T) {
	all := draw(t, extending())
	assert.InDelta(t, 30, len(in(all, "client-3", "extended")), 5, "half the run, at 60 for the whole")
	assert.Len(t, in(all, "client-3", "not-extended"), 1)
}
