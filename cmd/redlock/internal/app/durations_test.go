//go:build go1.25 && unix

package app_test

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/quorumlock/redlock/cmd/redlock/internal/app/fleettest"
)

func TestMessagesPrintFlagsAsUsersWriteThem(t *testing.T) {
	t.Parallel()
	f := fleettest.Start(t, 3)
	for _, schedule := range []string{
		"-period minute -tz UTC -offset 10s",
		"-period hour -tz UTC -offset 30m",
		"-period day -tz UTC -offset 2h",
		"-period week -tz UTC -offset -1h30m",
		"-period month -tz Europe/Berlin -offset 1h0m10s",
		"-period 10m -tz UTC -offset 0s",
	} {
		assert.Equal(t, schedule, f.Status(1, schedule, "job").Jobs["job"].Schedule)
	}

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
