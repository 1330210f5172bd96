package trackrecord_test

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/redis/rueidis"
	"github.com/redis/rueidis/rueidislock"

	"github.com/quorumlock/redlock/chaos/harness"
)

// wrapperArgument makes the test binary run a command under the lock, like flock(1).
const wrapperArgument = "with-rueidislock"

// TestRueidislock tests the library through a wrapper command, because the library reports no
// validity: it renews the lock itself and cancels a context when the lock is lost. The library
// needs client tracking, so the test uses real servers.
func TestRueidislock(t *testing.T) {
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	t.Setenv("WRAPPER", self)
	test(t, harness.Config{Driver: harness.Command(`"$WRAPPER" ` + wrapperArgument), Backend: "process"})
}

func TestMain(m *testing.M) {
	if len(os.Args) < 3 || os.Args[1] != wrapperArgument {
		m.Run()
	} else if err := withRueidislock(os.Args[2:]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// withRueidislock runs a job under the lock, and kills the job if the lock is lost. The options are
// those that the library's README gives for one server.
func withRueidislock(job []string) error {
	node, _, _ := strings.Cut(os.Getenv("REDLOCK_NODES"), ",")
	client, err := rueidis.ParseURL(node)
	if err != nil {
		return err
	}
	ttl, err := time.ParseDuration(os.Getenv("REDLOCK_TTL"))
	if err != nil {
		return err
	}
	locker, err := rueidislock.NewLocker(rueidislock.LockerOption{ClientOption: client, KeyValidity: ttl, KeyMajority: 1, NoLoopTracking: true})
	if err != nil {
		return err
	}
	defer locker.Close()
	ctx, release, err := locker.WithContext(context.Background(), os.Getenv("REDLOCK_NAME"))
	if err != nil {
		return err
	}
	defer release()
	return exec.CommandContext(ctx, job[0], job[1:]...).Run()
}
