package redisnode

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/node"
)

func TestTheUptimeIsALowerBound(t *testing.T) {
	const now = time.Hour
	for fields, want := range map[string]time.Duration{
		"uptime_in_seconds:0":                   0,
		"uptime_in_seconds:1":                   0,
		"uptime_in_seconds:60":                  59 * time.Second,
		"uptime_in_seconds:-3600":               0, // the server's clock was set back
		"uptime_in_seconds:9223372036854775807": maxUptime - time.Second,

		"server_time_usec:1798261200750000\r\nuptime_in_seconds:0":  0,
		"server_time_usec:1798261200750000\r\nuptime_in_seconds:60": 59750 * time.Millisecond,
		"server_time_usec:-\r\nuptime_in_seconds:60":                59 * time.Second,
	} {
		p, err := parseProcess("# Server\r\nmaster_run_id:other\r\nrun_id:abc\r\n"+fields+"\r\n", nil, now)
		require.NoError(t, err, fields)
		assert.Equal(t, "abc", p.runID, fields)
		assert.Equal(t, now-want, p.started, fields)
	}
}

func TestAHiddenUptimeIsAConfigurationError(t *testing.T) {
	for _, info := range []string{
		"",
		"run_id:abc\r\n",
		"uptime_in_seconds:60\r\n",
		"run_id:\r\nuptime_in_seconds:60\r\n",
		"run_id:abc\r\nuptime_in_seconds:-\r\n",
	} {
		_, err := parseProcess(info, nil, 0)
		require.ErrorIs(t, err, node.ErrConfig, info)
		assert.EqualError(t, err, "the restart guard needs INFO server: the reply has no run_id or no uptime_in_seconds")
	}
}
