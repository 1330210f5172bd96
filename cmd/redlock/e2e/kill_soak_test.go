package e2e_test

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"text/tabwriter"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/internal/testbed/reexec"
	"github.com/quorumlock/redlock/internal/testbed/soak"
)

func init() { reexec.Register("write", write) }

var killRuns = flag.Int("kill.runs", 1, "how often TestSoakKillInTime runs each case")

// TestSoakKillInTime checks, with a TTL of 2 s, that the job is dead before another client can
// acquire the lock. With -v it prints the margins. For 510 kills:
//
//	REDLOCK_SOAK=$(mktemp) go test -v -timeout 1h -run SoakKillInTime ./cmd/redlock/e2e -kill.runs 30
func TestSoakKillInTime(t *testing.T) {
	soak.Only(t)
	masters := start(t)
	found := &killTable{margins: map[string][]time.Duration{}}
	t.Cleanup(func() { t.Log(found) })
	for name, test := range killCases() {
		for run := range *killRuns {
			t.Run(fmt.Sprint(name, " ", run+1), func(t *testing.T) {
				if test.on != withoutPriority { // those jobs fork continuously and use all CPUs
					t.Parallel()
				}
				_, margin := test.measure(t, masters)
				found.add(name, margin)
			})
		}
	}
}

func TestSoakJobIsDeadBeforeALockThatCannotBeExtendedRunsOut(t *testing.T) {
	soak.Only(t)
	for name, test := range refusalCases() {
		t.Run(name, func(t *testing.T) {
			c, _ := test.measure(t, start(t))
			assert.Equal(t, 76, c.end())
		})
	}
}

// The workers ignore SIGTERM, so the guard keeps watching them until it kills them.
func TestSoakTheGuardOfManyWorkersUsesLittleCPU(t *testing.T) {
	soak.Only(t)
	const workers = `(trap '' TERM; for i in $(seq 200); do sleep 600 & done; "$@" &); sleep 600`
	test := killCase{wrapper: []string{"sh", "-c", workers, "sh"}, fault: func(c *call) {
		require.NoError(t, syscall.Kill(c.Pid(), syscall.SIGTERM))
		c.awaitLog(lingers)

		const window = 5 * time.Second
		before := cpuTime(t, guardOf(c))
		time.Sleep(window)
		share := float64(cpuTime(t, guardOf(c))-before) / float64(window)
		t.Logf("the guard uses %.1f%% of a core", 100*share)
		assert.Less(t, share, 0.08)

		allow(t, "-", c.masters)
	}}

	c, margin := test.measure(t, start(t))

	t.Logf("the last write was %v before the lock was free", margin)
	assert.Equal(t, 76, c.end())
}

// cpuTime returns the user and system time of a process.
func cpuTime(t *testing.T, pid int) (total time.Duration) {
	t.Helper()
	const tick = 10 * time.Millisecond
	for _, field := range strings.Fields(read(t, fmt.Sprintf("/proc/%d/stat", pid)))[13:15] {
		ticks, err := strconv.Atoi(field)
		require.NoError(t, err)
		total += time.Duration(ticks) * tick
	}
	return total
}

// measure starts a job that writes continuously, applies the fault, and returns the time from the
// job's last write until the lock was free. It fails the test if the job wrote after the lock
// became free.
func (k killCase) measure(t *testing.T, masters fleet) (c *call, margin time.Duration) {
	t.Helper()
	lock, written := t.Name(), filepath.Join(t.TempDir(), "written")
	nodeTimeout := "200ms"
	if k.on == withoutPriority {
		nodeTimeout = "500ms" // a longer node timeout gives the guard more time to kill the job
	}
	c = masters.command(t, slices.Concat([]string{"run", "-ttl", "2s", "-node-timeout", nodeTimeout, lock}, k.wrapper, role(t, "write", written))...)
	c.cmd.Env = append(c.cmd.Env, "written="+written)
	timing := soak.Begin(t)
	c.startIn(k.on)
	eventually(t, "the job starts", func() bool { return fileSize(written) > 10 || c.hasEnded() })
	require.False(timing, c.hasEnded(), "redlock exited before the fault")
	free := freeAt(t, masters, lock)

	k.fault(c)

	end := <-free
	time.Sleep(50 * time.Millisecond) // a surviving job would write meanwhile
	last, err := os.Stat(written)
	require.NoError(t, err)
	assert.Less(t, last.ModTime(), end, "the job outlived its lock")
	return c, end.Sub(last.ModTime())
}

// write is a job that writes to a file continuously and ignores termination signals. It exits after
// a minute unless it is killed.
func write(name string) int {
	f, err := os.Create(name)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	signal.Ignore(syscall.SIGTERM, syscall.SIGHUP, syscall.SIGINT, syscall.SIGTSTP)
	for began := time.Now(); time.Since(began) < time.Minute; time.Sleep(time.Millisecond) {
		if _, err := f.WriteString("."); err != nil {
			return 1
		}
	}
	return 0
}

// freeAt reports when the lock's key is gone from two of the three masters. One master is not
// enough, because it may have missed an extension. A deletion, unlike an expiry, is detected
// slightly late.
func freeAt(t *testing.T, masters fleet, lock string) <-chan time.Time {
	at := make(chan time.Time, len(masters))
	for _, s := range masters {
		go func() {
			end := time.Now().Add(time.Hour)
			for {
				reply, err := s.Do("PEXPIRETIME", lock)
				ms, _ := reply.(int64)
				if !assert.NoError(t, err) || ms <= 0 {
					break
				}
				end = time.UnixMilli(ms)
				time.Sleep(2 * time.Millisecond)
			}
			if now := time.Now(); now.Before(end) {
				end = now
			}
			at <- end
		}()
	}
	quorum := make(chan time.Time, 1)
	go func() {
		ends := []time.Time{<-at, <-at, <-at}
		slices.SortFunc(ends, time.Time.Compare)
		quorum <- ends[1]
	}()
	return quorum
}

// A killTable records, for each kill case, how long before the lock became free the jobs died.
type killTable struct {
	mu      sync.Mutex
	margins map[string][]time.Duration
}

func (k *killTable) add(name string, margin time.Duration) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.margins[name] = append(k.margins[name], margin)
}

func (k *killTable) String() string {
	var b strings.Builder
	w := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	row := func(name string, margins []time.Duration) {
		slices.Sort(margins)
		inTime := len(margins)
		for _, m := range margins {
			if m <= 0 {
				inTime--
			}
		}
		fmt.Fprintf(w, "%s\t%d of %d\t%v\t%v\n", name, inTime, len(margins),
			margins[0].Round(time.Millisecond), margins[len(margins)/2].Round(time.Millisecond))
	}
	fmt.Fprintln(w, "\n\tdead in time\tminimum margin\tmedian margin")
	var all []time.Duration
	for _, name := range slices.Sorted(maps.Keys(k.margins)) {
		row(name, k.margins[name])
		all = append(all, k.margins[name]...)
	}
	if len(all) > 0 {
		row("all", all)
	}
	_ = w.Flush() // writing to memory cannot fail
	return b.String()
}
