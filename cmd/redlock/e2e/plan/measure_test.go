package plan_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/testbed/process"
	"github.com/quorumlock/redlock/cmd/redlock/internal/app/apptest"
)

func TestMastersAreMeasured(t *testing.T) {
	var urls []string
	servers := process.Nodes(t, 3, process.Config{})
	for _, s := range servers {
		urls = append(urls, "redis://"+s.Addr())
	}
	nodes := strings.Join(urls, ",")
	status, out, errs := apptest.Run("plan", "-connect-timeout", "1m", "-json", "-nodes", nodes)
	require.Zero(t, status, errs)
	var p struct {
		Timeout int `json:"node_timeout_ms"`
		Run     struct {
			TTL int `json:"ttl_ms"`
		}
	}
	require.NoError(t, json.Unmarshal([]byte(out), &p))
	assert.GreaterOrEqual(t, p.Timeout, 5)
	assert.GreaterOrEqual(t, p.Run.TTL, 25000)

	require.NoError(t, servers[0].Kill())
	status, _, errs = apptest.Run("plan", "-connect-timeout", "1m", "-nodes", nodes)
	require.Zero(t, status, errs)
	require.NoError(t, servers[1].Kill())
	status, _, errs = apptest.Run("plan", "-connect-timeout", "1m", "-nodes", nodes)
	assert.Equal(t, 69, status)
	assert.Contains(t, errs, "1 of 3")
}
