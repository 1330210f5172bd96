//go:build unix

package app_test

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/quorumlock/redlock/cmd/redlock/internal/app/fleettest"
)

func TestMessagesPrintFlagsAsUsersWriteThem(t *testing.T) {
	t.Parallel()
	f := fleettest.Start(t, 3)
	inJSON := f.Status(1, "-period day -offset 2h", "job").Jobs["job"].Schedule
	assert.Equal(t, "-period 24h0m0s -tz UTC -offset 2h0m0s", inJSON, "programs may rely on this spelling")

	for command, want := range map[string]string{
		"once -ttl 1h -period hour -offset 2h": "-offset 2h must be shorter than the period, which is 1h\n",
		"once -ttl 1h -period hour -skew 40m":  "-skew 40m must",
		"once -ttl 2h -keep 1h":                "-keep 1h is too short: want at least -ttl, which is 2h\n",
		"run -ttl 1m -grace 2m":                "-ttl 1m is too short for -grace 2m:",
		"run -ttl 2h -restart-guard 1h":        "-ttl 2h is longer than -restart-guard 1h:",
	} {
		assert.Contains(t, f.Run(64, command, "job", "true").Stderr, want)
	}
}
