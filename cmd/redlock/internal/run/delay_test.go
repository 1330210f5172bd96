//go:build unix

package run

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/cmd/redlock/internal/exit"
	"github.com/quorumlock/redlock/redlocktest"
)

const (
	lossGuarded = "-period day -loss-guard 5m "
	lossDelay   = 5*time.Minute + 3002*time.Millisecond
)

func TestOneOfThreeHostsRunsAfterTheDelayWhateverTheWait(t *testing.T) {
	for flags, others := range map[string]exit.Code{
		"": exit.Held, "-wait 1m": exit.Held, "-wait 1m -skip-held": exit.Held, "-wait 7m": exit.OK, "-wait forever": exit.OK,
	} {
		for _, fail := range []func(*redlocktest.Node){(*redlocktest.Node).Down, (*redlocktest.Node).Hang} {
			simulate(t, func(c *cluster) {
				fail(c.nodes[2])
				at := january(1, "23:58:00") // the period ends during the delay
				host := func() <-chan result { return c.start(at, lossGuarded+flags, fate{takes: time.Minute}) }
				for _, done := range []<-chan result{host(), host(), host()} {
					if r := <-done; r.ran {
						assert.Zero(t, r.status, flags)
						assert.Regexp(t, `delay=5m[23].* missing="\[node-3: `, r.said, flags)
					} else {
						assert.Equal(t, others, r.status, "%s: %s", flags, r.said)
					}
				}
				require.Equal(t, []string{"2026-01-01"}, c.periods(), flags)
				assert.WithinRange(t, c.successes[0].started, at.Add(lossDelay), at.Add(lossDelay+5*time.Second), flags)
				assert.Less(t, time.Since(at), 2*lossDelay, "a period that is done needs no second delay")
			})
		}
	}
}

func TestANodeThatReturnsEndsTheDelay(t *testing.T) {
	simulate(t, func(c *cluster) {
		c.nodes[2].Down()
		time.AfterFunc(time.Minute, c.nodes[2].Up)
		assert.True(t, c.once(lossGuarded, fate{}).ran)
		assert.WithinRange(t, time.Now(), january(1, "00:01:00"), january(1, "00:03:00"))
	})
}

func TestAFailedDelayIsNeitherHeldNorDone(t *testing.T) {
	for _, flags := range []string{"", "-wait 10s", "-wait 10s -skip-held", "-wait 20m"} {
		for name, fault := range map[string]func(*redlocktest.Node){
			"down":  (*redlocktest.Node).Down,
			"taken": func(n *redlocktest.Node) { n.Set("settle", "another", time.Hour) },
		} {
			simulate(t, func(c *cluster) {
				c.nodes[2].Down()
				time.AfterFunc(time.Minute, func() { fault(c.nodes[0]); fault(c.nodes[1]) })
				r := c.once("-keep 1h -loss-guard 5m -held-exit 0 "+flags, fate{})
				assert.False(t, r.ran)
				assert.Equal(t, exit.NoQuorum, r.status, "%s %s: %s", name, flags, r.said)
				assert.NotContains(t, r.said, "context canceled")
			})
		}
	}
}

func TestADelayDoesNotSuppressTheNextRun(t *testing.T) {
	for flags, next := range map[string]string{"-keep 59m": "03:00:00", "-period 2m": "02:02:00"} {
		simulate(t, func(c *cluster) {
			c.nodes[2].Down()
			first := c.start(january(1, "02:00:00"), "-loss-guard 5m "+flags, fate{})
			assert.True(t, c.at(january(1, next), "-loss-guard 5m "+flags, fate{}).ran, flags)
			assert.True(t, (<-first).ran, flags)
		})
	}
}
