package display_test

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/cmd/redlock/internal/display"
	"github.com/quorumlock/redlock/internal/lock/nodeset"
)

func TestRestartNamesANegativeUptime(t *testing.T) {
	for uptime, want := range map[time.Duration]string{0: "\n", -time.Hour: " negative_uptime=-1h0m0s\n"} {
		var out strings.Builder
		slog.New(slog.NewTextHandler(&out, nil)).Warn("restarted", display.Restart(redlock.NodeHealth{
			Node: "a", VotesAt: time.Date(2026, 6, 30, 2, 0, 31, 0, time.UTC), Err: &nodeset.RestartError{NegativeUptime: uptime},
		}))
		assert.Contains(t, out.String(), "msg=restarted node=a votes_at=2026-06-30T02:00:31Z"+want)
	}
}
