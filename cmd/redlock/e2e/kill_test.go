package e2e_test

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"os/exec"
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

	"github.com/quorumlock/redlock/chaos/testbed"
)

func signalsIgnored() {
	signal.Ignore(syscall.SIGTERM, syscall.SIGHUP, syscall.SIGINT, syscall.SIGTSTP)
}

var killRuns = flag.Int("kill.runs", 1, "how often TestKillInTime does each of its kills")

// TestKillInTime shows that the job is dead before a quorum lets another one in, whatever
// becomes of the processes that watch over it. With -v it prints by how much. For 510 kills:
//
//	go test -v -timeout 1h -run KillInTime ./cmd/redlock -kill.runs 30
func TestKillInTime(t *testing.T) {
	masters := start(t)
	found := &killTable{margins: map[string][]time.Duration{}}
	t.Cleanup(func() { t.Log(found) })
	direct := []string{}
	setsid := []string{"sh", "-c", `setsid "$@" & wait`, "sh"}
	flight := []string{"sh", "-c", `trap "" TERM; export f='echo >>$written; export n=$((n+1)); [ $n -lt 3000 ] && setsid sh -c "$f" &'; for i in 1 2 3 4; do sh -c "$f"; done; sleep 600`}
	doubleFork := []string{"sh", "-c", `(setsid "$@" &) & sleep 600`, "sh"}
	orphans := []string{"sh", "-c", `for i in $(seq 200); do (sleep 600 &); done; "$@"`, "sh"}
	send := func(c *call, pid int, s syscall.Signal) { require.NoError(c.t, syscall.Kill(pid, s)) }
	stop := func(c *call) { send(c, holderOf(c), syscall.SIGSTOP) }
	kill := func(c *call) { send(c, holderOf(c), syscall.SIGKILL) }
	killGuard := func(c *call) { send(c, guardOf(c), syscall.SIGKILL) }
	for name, test := range map[string]struct {
		job   []string
		on    place
		fault func(c *call)
	}{
		"holder stopped":                  {direct, inGroup, stop},
		"holder killed":                   {direct, inGroup, kill},
		"guard killed":                    {direct, inGroup, killGuard},
		"both killed":                     {direct, inGroup, func(c *call) { killGuard(c); _ = syscall.Kill(holderOf(c), syscall.SIGKILL) }}, // unless it was quicker,
		"holder stopped, guard killed":    {direct, inGroup, func(c *call) { stop(c); killGuard(c) }},
		"holder stopped, setsid":          {setsid, inGroup, stop},
		"holder killed, setsid":           {setsid, inGroup, kill},
		"guard killed, setsid":            {setsid, inGroup, killGuard},
		"holder stopped, double fork":     {doubleFork, inGroup, stop},
		"holder killed, double fork":      {doubleFork, inGroup, kill},
		"guard killed, double fork":       {doubleFork, inGroup, killGuard},
		"holder stopped, job in flight":   {flight, withoutPriority, stop},
		"holder killed, job in flight":    {flight, withoutPriority, kill},
		"guard killed, job in flight":     {flight, withoutPriority, killGuard},
		"Ctrl-Z":                          {direct, onTerminal, func(c *call) { c.types("\x1a") }},
		"the group of the holder stopped": {direct, inGroup, func(c *call) { send(c, -c.Pid(), syscall.SIGSTOP) }},
		"process 1 stopped, 200 orphans":  {orphans, inContainer, stop},
	} {
		for run := range *killRuns {
			t.Run(fmt.Sprint(name, " ", run+1), func(t *testing.T) {
				if !slices.Equal(test.job, flight) { // which leaves the others no time
					t.Parallel()
				}
				c, lock, written := startWriter(t, masters, test.job, test.on)
				free := freeAt(t, masters, lock)
				stalled := testbed.Stalls(t)

				test.fault(c)

				end := <-free
				time.Sleep(50 * time.Millisecond) // in which a job that lives would write
				last, err := os.Stat(written)
				require.NoError(t, err)
				found.add(name, end.Sub(last.ModTime()))
				assert.Less(t, last.ModTime(), end.Add(stalled()), "a guard cannot kill while the machine stands still")
			})
		}
	}
}

// A killTable has, for each kind of kill, how long before the others' turn the jobs died.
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
	fmt.Fprintln(w, "\n\tdead in time\tbefore others can have the lock, at least\tas a rule")
	var all []time.Duration
	for _, name := range slices.Sorted(maps.Keys(k.margins)) {
		row(name, k.margins[name])
		all = append(all, k.margins[name]...)
	}
	if len(all) > 0 {
		row("all", all)
	}
	_ = w.Flush() // to memory
	return b.String()
}

// A place is where redlock runs.
type place int

const (
	inGroup     place = iota // a process group of its own
	onTerminal               // a terminal of its own
	inContainer              // as the first process that it sees

	withoutPriority // in a group of its own, and it may not have a higher one
)

// startWriter starts a job that writes. On a machine that is too busy for that it tries again.
func startWriter(t *testing.T, masters fleet, job []string, on place) (c *call, lock, written string) {
	t.Helper()
	for try := range 10 {
		lock = fmt.Sprint(t.Name(), try, time.Now().UnixNano())
		written = filepath.Join(t.TempDir(), "written")
		c = masters.command(t, slices.Concat([]string{"run", "-ttl", "2s", lock}, job, role(t, "write", written))...)
		c.cmd.Env = append(c.cmd.Env, "written="+written)
		if on == withoutPriority {
			c.under("setpriv", "--bounding-set=-sys_nice")
			c.cmd.Env = append(c.cmd.Env, "REDLOCK_NODE_TIMEOUT=500ms") // leaves more time to kill
		}
		switch on {
		case onTerminal:
			c.onTerminal()
		case inContainer:
			c.inContainer()
		default:
			c.cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
			c.start()
		}
		runs := func() bool { size, _ := os.Stat(written); return size != nil && size.Size() > 10 }
		eventually(t, "the job runs", func() bool { return runs() || c.hasEnded() })
		if !c.hasEnded() {
			return c, lock, written
		}
	}
	require.FailNow(t, "the job does not run")
	return nil, "", ""
}

// inContainer starts the command as the first process that it sees.
func (c *call) inContainer() {
	c.t.Helper()
	c.under("unshare", "--pid", "--fork", "--kill-child", "--mount-proc")
	c.contained = true
	c.start()
}

// under lets another program start the command, which needs rights that this user may lack.
func (c *call) under(program ...string) {
	c.t.Helper()
	testbed.Need(c.t, "process", exec.Command(program[0], append(program[1:], "true")...).Run())
	c.cmd.Args = slices.Concat(program, []string{c.cmd.Path}, c.cmd.Args[1:])
	c.cmd.Path, _ = exec.LookPath(program[0])
}

// holderOf returns the process id of redlock.
func holderOf(c *call) int {
	if c.contained {
		return children(c.Pid())[0]
	}
	return c.Pid()
}

// guardOf returns the process id of the guard, which is the holder's only child.
func guardOf(c *call) int { return children(holderOf(c))[0] }

func children(pid int) (all []int) {
	threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", pid))
	for _, t := range threads {
		line, _ := os.ReadFile(t)
		for word := range strings.FieldsSeq(string(line)) {
			child, _ := strconv.Atoi(word)
			all = append(all, child)
		}
	}
	return all
}

func hasEnded(pid string) bool {
	state, err := os.ReadFile(fmt.Sprintf("/proc/%s/stat", pid))
	return err != nil || strings.Contains(string(state), ") Z ")
}

// freeAt returns the time at which a quorum of the three masters lets others have the lock. A
// single one may have missed an extension. A key that does not run out but is deleted is seen
// a little late.
func freeAt(t *testing.T, masters fleet, lock string) <-chan time.Time {
	at := make(chan time.Time, len(masters))
	for _, s := range masters {
		go func() {
			end, patience := time.Now().Add(time.Hour), time.Now().Add(limit)
			for {
				reply, err := s.Do("PEXPIRETIME", lock)
				if err != nil && time.Now().Before(patience) {
					continue // too busy to let anybody in, too
				}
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
