// Package trackrecord_test runs the chaos harness on versions of other lock libraries that have
// known bugs. The script "run" selects the version; see README.md.
package trackrecord_test

import (
	"context"
	"flag"
	"testing"
	"time"

	"github.com/quorumlock/redlock/chaos/harness"
	"github.com/quorumlock/redlock/internal/testkit/testenv"
)

var (
	scenario = flag.String("scenario", "crashed-holder", "a shipped scenario or a `file`")
	seed     = flag.Uint64("seed", 1, "selects the faults' targets and the hold times")
	out      = flag.String("out", "", "the `folder` for the report")
	name     = flag.String("name", "", "the name of the lock in the report")
)

// test fills in the configuration from the flags, runs the harness, and fails unless the verdict is
// PASS.
func test(t *testing.T, config harness.Config) {
	t.Helper()
	testenv.Clear() // not in TestMain, which only the build for rueidislock has

	s, err := harness.Load(*scenario)
	if err != nil {
		t.Fatal(err)
	}
	config.Scenario, config.Seed, config.Report, config.Name = s, *seed, *out, *name
	harness.Test(t, config)
}

// A lease tracks the validity of a lock whose library does not report it. Such a library promises
// the full TTL on every acquisition or extension, so the lease runs from the start of that call.
type lease struct{ until time.Time }

func (l *lease) Remaining() time.Duration { return time.Until(l.until) }

// renew calls f, and renews the lease if f succeeds. It deducts Redlock's 1% for clock drift.
func (l *lease) renew(ctx context.Context, ttl time.Duration, f func(context.Context) error) error {
	until := time.Now().Add(ttl * 99 / 100)
	if err := f(ctx); err != nil {
		return err
	}
	l.until = until
	return nil
}
