//go:build unix

package run

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/cmd/redlock/internal/exit"
	"github.com/quorumlock/redlock/internal/lock/nodeset"
	"github.com/quorumlock/redlock/redlocktest"
)

const guarded = "-period day -restart-guard 5m "

// votesAt is when a node that restarted at 02:00 votes again: the guard plus 3.002 s of drift.
var votesAt = january(1, "02:05:03").Add(2 * time.Millisecond)

func restart(nodes ...*redlocktest.Node) {
	for _, n := range nodes {
		n.Restart()
	}
}

func TestARestartedMajorityIsAnOutageUnlessTheWaitOutlastsIt(t *testing.T) {
	for flags, wantRun := range map[string]bool{
		"": false, "-held-exit 0": false, "-wait 1m": false, "-wait 1m -skip-held": false,
		"-wait 6m": true, "-wait 6m -skip-held": true, "-wait forever": true,
	} {
		simulate(t, func(c *cluster) {
			sleepUntil(january(1, "02:00:00"))
			restart(c.nodes[:2]...)
			r := c.once(guarded+flags, fate{})
			if wantRun {
				assert.Equal(t, result{ran: true}, r, flags)
				assert.WithinRange(t, c.successes[0].started, votesAt, votesAt.Add(time.Second), flags)
				return
			}
			assert.Equal(t, exit.NoQuorum, r.status, flags)
			assert.False(t, r.ran, flags)
			at := january(1, "02:05:04").Local().Format(time.RFC3339)
			assert.Contains(t, r.said, "node-1 votes again at "+at+"; node-2 votes again at "+at+"; retry", flags)
		})
	}
}

func TestTheOutageNamesANodeThatIsDownBesideARestartedNode(t *testing.T) {
	simulate(t, func(c *cluster) {
		c.nodes[0].Restart()
		c.nodes[1].Down()
		r := c.once(guarded, fate{})
		assert.Equal(t, exit.NoQuorum, r.status)
		assert.Regexp(t, "node-1 votes again at .*; node-2: ", r.said)
	})
}

func TestARestartedMinorityDelaysNothing(t *testing.T) {
	simulate(t, func(c *cluster) {
		c.nodes[0].Restart()
		assert.Equal(t, result{ran: true}, c.once(guarded, fate{}))
	})
}

func TestAJobIsRecordedOnNodesThatRestartedWhileItRan(t *testing.T) {
	simulate(t, func(c *cluster) {
		sleepUntil(january(1, "02:00:00"))
		r := c.once(guarded, fate{before: func() { restart(c.nodes[:2]...) }})
		assert.Equal(t, exit.Lost, r.status, "the release finds that a quorum has lost the lock")
		assert.WithinDuration(t, january(1, "02:00:00"), time.Now(), time.Second)
		assert.Equal(t, result{}, c.at(january(1, "03:00:00"), guarded, fate{}))
	})
}

func TestTheGuardDoesNotProtectRecords(t *testing.T) {
	simulate(t, func(c *cluster) {
		assert.True(t, c.at(january(1, "02:00:00"), guarded, fate{}).ran)
		restart(c.nodes[:2]...)
		assert.Equal(t, result{}, c.at(january(1, "03:00:00"), guarded, fate{}), "one copy is left")
		restart(c.nodes[2])
		assert.Equal(t, result{}, c.at(january(1, "04:00:00"), guarded, fate{}), "the last call has restored the other copies")
		restart(c.nodes...)
		assert.True(t, c.at(january(1, "05:00:00"), guarded, fate{}).ran)
	})
}

func TestANegativeUptimeIsNamedInsteadOfARetryTime(t *testing.T) {
	restarted := &nodeset.RestartError{VotesAt: votesAt, NegativeUptime: -time.Hour}
	v := &invocation{settings: &settings{}}
	err := v.explainRestarts(&redlock.QuorumError{
		Need: 1, Class: redlock.ErrNoQuorum, Nodes: []redlock.NodeResult{{Node: "a", Err: restarted, VotesAt: votesAt}},
	})
	assert.ErrorContains(t, err, "a has a negative uptime of -1h0m0s")
	assert.NotRegexp(t, "votes again|retry then", err.Error())
	assert.ErrorContains(t, err, "one at a time and with redlock repair after each", "a restart can lose the records")
}
