package redis_test

import (
	"flag"
	"fmt"
	"os"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9/logging"

	"github.com/quorumlock/redlock/internal/testkit/testenv"
)

// programEnv is the environment variable that makes the test binary run the named helper program
// instead of the tests.
const programEnv = "REDLOCK_LIVE_PROGRAM"

// programs holds the helper programs that tests run as subprocesses. Test files register them in
// init.
var programs = map[string]func(){}

func TestMain(m *testing.M) {
	if name := os.Getenv(programEnv); name != "" {
		programs[name]()
		return
	}
	testenv.Clear()

	flag.Parse()
	// The parallel tests mostly wait, so run more of them at once than there are CPUs.
	chosen := false
	flag.Visit(func(f *flag.Flag) { chosen = chosen || f.Name == "test.parallel" })
	if !chosen {
		_ = flag.Set("test.parallel", "10")
	}
	// go-redis logs every failed dial to stderr, and these tests cause many.
	logging.Disable()
	code := m.Run()
	// A shared DNS lookup outlives its callers until the resolver times out, so allow 30 s.
	if left := leftRunning(time.Now().Add(30 * time.Second)); code == 0 && left != "" {
		fmt.Fprintf(os.Stderr, "still running after all tests:\n%s\n", left)
		code = 1
	}
	os.Exit(code)
}

// leftRunning waits for the goroutines of this library, go-redis and miniredis to end. It returns
// the stacks of the goroutines that are still running at the deadline.
func leftRunning(deadline time.Time) string {
	for {
		left := stacks("quorumlock/redlock", "redis/go-redis", "alicebob/miniredis")
		if left == "" || time.Now().After(deadline) {
			return left
		}
		time.Sleep(5 * time.Millisecond)
	}
}

// stacks returns the stacks of all other goroutines that contain one of the words.
func stacks(words ...string) string {
	buf := make([]byte, 1<<20)
	for {
		n := runtime.Stack(buf, true)
		if n < len(buf) {
			buf = buf[:n]
			break
		}
		buf = make([]byte, 2*len(buf))
	}
	var found []string
	for _, stack := range strings.Split(string(buf), "\n\n")[1:] { // skip the current goroutine
		for _, word := range words {
			if strings.Contains(stack, word) {
				found = append(found, stack)
				break
			}
		}
	}
	return strings.Join(found, "\n\n")
}
