//go:build unix

package status_test

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/quorumlock/redlock/cmd/redlock/internal/app/fleettest"
)

func TestAMonitorWarnsIfANodeRefusesTheCopies(t *testing.T) {
	t.Parallel()
	d := fleettest.StartDaily(t)
	d.Succeed(fleettest.Call{Job: "settle"})
	d.Nodes[0].Forget()
	d.Nodes[0].Fill()

	warnings := d.Run(0, "status -q -metrics-file", filepath.Join(t.TempDir(), "jobs.prom")).Stderr
	assert.Regexp(t, `^redlock: warning: a node lacks records and refuses their copies.*MISCONF.*\n$`, warnings)
}

func TestOnlyAMonitorRestoresWhatANodeHasLost(t *testing.T) {
	t.Parallel()
	d := fleettest.StartDaily(t)
	d.Fail(fleettest.Call{Job: "settle", For: "previous"})
	d.Succeed(fleettest.Call{Job: "settle"})
	d.Run(0, "skip -for next -reason holiday settle")
	keys := []string{
		"settle#try:" + d.ID(-1),
		"settle#done:" + d.ID(0), "settle#try:" + d.ID(0),
		"settle#done:" + d.ID(1), "settle#try:" + d.ID(1),
	}
	file := filepath.Join(t.TempDir(), "jobs.prom")

	for i, arguments := range []string{"", "settle", d.Schedule() + " settle"} {
		node := d.Nodes[i]
		node.Do("FLUSHALL")
		d.Run(0, "status "+arguments)
		assert.EqualValues(t, 0, node.Do("DBSIZE"), "plain status only reads")

		warnings := d.Run(0, "status -q -metrics-file "+file+" "+arguments).Stderr
		assert.Equal(t, len(keys), strings.Count(warnings, "\n"), warnings)
		for _, key := range keys {
			assert.Contains(t, warnings, fmt.Sprintf("restored %s on node %s", key, node.Addr()))
			assert.Len(t, slices.Compact(d.Values(key)), 1, key)
			assert.Positive(t, node.Do("PTTL", key), "a copy expires")
		}
		assert.Empty(t, d.Run(0, "status -q -metrics-file "+file+" "+arguments).Stderr)
	}
}
