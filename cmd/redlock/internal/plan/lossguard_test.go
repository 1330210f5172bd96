package plan_test

import (
	"encoding/json"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/cmd/redlock/internal/app/apptest"
	"github.com/quorumlock/redlock/redlocktest"
)

const guardedPlan = "plan -rtt 2ms -loss-guard 25s "

func TestTheClientIsDelayedAsPlanned(t *testing.T) {
	_, out, _ := apptest.Run(strings.Fields(guardedPlan + "-json")...)
	var p struct {
		Delay  int64 `json:"loss_delay_ms"`
		Fleets []struct {
			Nodes int
			Down  struct {
				WithoutDelay int `json:"down_without_delay"`
				AtMost       int `json:"down_at_most"`
			} `json:"loss_guard"`
		}
	}
	require.NoError(t, json.Unmarshal([]byte(out), &p))
	require.Len(t, p.Fleets, 3)
	for _, f := range p.Fleets {
		for down := range f.Nodes {
			synctest.Test(t, func(t *testing.T) {
				nodes, began := redlocktest.Nodes(f.Nodes), time.Now()
				for _, n := range nodes[:down] {
					n.Down()
				}
				_, err := redlocktest.NewClient(t, nodes, &redlock.Options{LossGuard: 25 * sec}).TryAcquire(t.Context(), "job", 20*sec)
				require.Equal(t, down <= f.Down.AtMost, err == nil, "%d of %d down: %v", down, f.Nodes, err)
				if took := time.Since(began).Milliseconds(); down <= f.Down.WithoutDelay {
					assert.Zero(t, took)
				} else if err == nil {
					assert.Equal(t, p.Delay, took)
				}
			})
		}
	}
}

func TestThePlanWarnsIfTheDelayDoesNotFit(t *testing.T) {
	for args, want := range map[string]string{
		"-job 1s/34s -period 1m": `(?s) 1573\.6\n.* 5\.2402\n.*LossGuard: 25\*time.Second.* -loss-guard 25s NAME COMMAND\n$`,
		"-job 1s/35s -period 1m": "warning: .*25.252s plus a 35s job exceeds -period 1m",
		"-crash-wait 50s":        "warning: .*exceeds -crash-wait 50s",
	} {
		status, out, errs := apptest.Run(strings.Fields(guardedPlan + args)...)
		assert.Zero(t, status, errs)
		assert.Regexp(t, want, out, args)
	}
}
