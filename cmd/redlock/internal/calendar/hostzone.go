package calendar

import (
	"os"
	"strings"
	"time"

	"github.com/urfave/cli/v3"

	"github.com/quorumlock/redlock/cmd/redlock/internal/exit"
	"github.com/quorumlock/redlock/internal/jobs/period"
)

// RequireZone returns a usage error if a period of over an hour has neither -tz nor -offset on a host
// outside UTC. Cron follows the host's zone, so two daily runs could fall into one UTC day. The host's
// zone is not a safe default either, because hosts can differ.
func RequireZone(command *cli.Command, c period.Calendar) error {
	startIsChosen := command.IsSet("tz") || command.IsSet("offset")
	if startIsChosen || c.Length.Shortest() <= time.Hour || followsUTC() {
		return nil
	}

	local := "-tz with an IANA name such as Europe/Berlin"
	if name, ok := hostZone(); ok {
		local = "-tz " + name
	}
	return exit.Errorf(exit.Usage, "this host's time zone is not UTC, so a -period of over an hour needs -tz, "+
		"with the same value on every host and monitor: add -tz UTC, or for local time %s", local)
}

// followsUTC reports whether the local time zone agrees with UTC throughout the next year.
func followsUTC() bool {
	// Package time reads a POSIX rule, such as TZ=JST-9, as UTC.
	if time.Local.String() == "UTC" && strings.ContainsAny(os.Getenv("TZ"), "123456789") {
		return false
	}

	for months := range 12 {
		if _, offset := time.Now().AddDate(0, months, 0).Zone(); offset != 0 {
			return false
		}
	}
	return true
}

// hostZone returns the IANA name of the local time zone, if the host reveals it.
func hostZone() (name string, ok bool) {
	name = time.Local.String() // the value of TZ, or else "Local"
	if name == "Local" {
		name, _ = os.Readlink("/etc/localtime")
	}
	if _, inDatabase, found := strings.Cut(name, "zoneinfo/"); found {
		name = inDatabase
	}

	zone, err := parseZone(name)
	return name, err == nil && zone != time.UTC
}
