//go:build linux

package run

import (
	"context"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/alicebob/miniredis/v2"
	"github.com/alicebob/miniredis/v2/server"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/urfave/cli/v3"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/cmd/redlock/internal/exit"
	"github.com/quorumlock/redlock/cmd/redlock/internal/input"
	"github.com/quorumlock/redlock/cmd/redlock/internal/status"
	"github.com/quorumlock/redlock/internal/testkit/recipe"
	"github.com/quorumlock/redlock/internal/testkit/sampling"
	"github.com/quorumlock/redlock/redlocktest"
)

// An installation runs a crontab from the manual on several hosts of a cluster, in fake time. The
// programs under /opt are simulated. A job that starts with sh runs in a real shell, which needs
// the date command of Linux.
type installation struct {
	*cluster
	jobs, monitors [][]string // the arguments of redlock in each entry
	directory      string     // has the socket and the metrics file of the monitors

	interval    time.Duration // between the ticks that start the jobs
	programTime time.Duration // how long each program runs

	// isDropped reports whether no host starts the named job at the current tick. It may be nil.
	isDropped func(name string) bool

	// mayBeHeld allows an entry to give up on a lock that is held. Any other failure fails the test.
	mayBeHeld bool

	mu   sync.Mutex
	runs []programRun
}

// A programRun is one start of a program under /opt.
type programRun struct {
	program, period string
	started         time.Time
}

const cronHosts = 2

// simulateCrontab runs test in fake time. No entry runs before runCron is called.
func simulateCrontab(t *testing.T, crontab recipe.Crontab, test func(in *installation)) {
	sampling.SkipIfReduced(t)

	// t.TempDir contains the test's name, which can exceed the length limit of a socket's path.
	directory, err := os.MkdirTemp("", "redlock")
	require.NoError(t, err)
	t.Cleanup(func() { _ = os.RemoveAll(directory) })

	in := &installation{directory: directory, interval: time.Hour, programTime: 10 * time.Minute}
	if len(crontab.EveryFiveMinutes) > 0 {
		require.Empty(t, crontab.Hourly, "the jobs of an installation share their ticks")
		in.interval = 5 * time.Minute
		in.programTime = 2 * time.Minute
	}

	for _, command := range slices.Concat(crontab.Hourly, crontab.EveryFiveMinutes) {
		in.jobs = append(in.jobs, recipe.Args(t, "sh", command))
	}
	for _, command := range crontab.Minutely {
		in.monitors = append(in.monitors, recipe.Args(t, "sh", command))
	}
	for _, variable := range recipe.Variables(t) {
		name, value, _ := strings.Cut(variable, "=")
		if name != "REDLOCK_NODES_FILE" {
			t.Setenv(name, value)
		}
	}
	simulate(t, func(c *cluster) {
		in.cluster = c
		test(in)
	})
}

// tick starts every job on every host, as cron does.
func (in *installation) tick(hosts *sync.WaitGroup) {
	for _, args := range in.jobs {
		for range cronHosts {
			hosts.Go(func() {
				if err := in.redlock(args, ""); !in.mayBeHeld || exit.CodeOf(err) != exit.Held {
					assert.NoError(in.t, err, "%v: %q", time.Now(), args)
				}
			})
		}
	}
}

// redlock runs "redlock once" or "redlock run". The period is that of the enclosing job, if any.
func (in *installation) redlock(args []string, period string) error {
	return runOnce(context.Background(), args, io.Discard, func(ctx context.Context, v *invocation) error {
		if in.isDropped != nil && in.isDropped(v.name) {
			return nil
		}
		if v.periodID() != "" {
			period = v.periodID()
		}
		v.client = redlocktest.NewClient(in.t, in.nodes, &redlock.Options{
			KeyPrefix: v.masters.Prefix, RestartGuard: v.masters.RestartGuard,
		})
		defer v.client.Close()
		return v.run(ctx, func() (bool, error) { return true, in.execute(v.job, period) })
	})
}

var programPath = regexp.MustCompile(`/opt/(\w+)/run`)

// execute runs the job of an invocation.
func (in *installation) execute(job []string, period string) error {
	switch job[0] {
	case "redlock":
		return in.redlock(job[1:], period)
	case "sh": // the script prints the program instead of starting it
		shell := exec.Command("sh", job[1], programPath.ReplaceAllString(job[2], "echo $0"))
		shell.Env = append(os.Environ(), periodVariable+"="+period)
		printed, err := shell.CombinedOutput()
		if err != nil || len(printed) == 0 {
			return err
		}
		return in.execute(strings.Fields(string(printed)), period)
	}
	assert.Regexp(in.t, programPath, job[0])
	if len(job) > 1 { // the argument says which day to process
		period = job[1]
	}
	in.mu.Lock()
	in.runs = append(in.runs, programRun{programPath.ReplaceAllString(job[0], "$1"), period, time.Now()})
	in.mu.Unlock()
	time.Sleep(in.programTime)
	return nil
}

var healthSample = regexp.MustCompile(`(?m)^redlock_job_healthy\{.*lock="([^"]*)".*\} (\S+)$`)

// health runs every monitor, and returns the metric redlock_job_healthy by job.
func (in *installation) health() map[string]bool {
	// The command dials an address. Fake time stands still while a socket is open, so the server must
	// not outlive this call.
	socket := filepath.Join(in.directory, "node")
	stop := in.serveFirstNode(socket)
	defer stop()

	file := filepath.Join(in.directory, "jobs.prom")
	healthy := map[string]bool{}
	for _, args := range in.monitors {
		// The deadlines of a socket run in real time, so the timeout only guards against hangs.
		args = slices.Insert(slices.Clone(args), 1, "-nodes", "unix://"+socket, "-node-timeout", "1m")
		args[slices.Index(args, "-metrics-file")+1] = file
		err := runStatus(args)
		require.Contains(in.t, []exit.Code{exit.OK, 1}, exit.CodeOf(err), "%v", err)

		metrics, err := os.ReadFile(file)
		require.NoError(in.t, err)
		for _, sample := range healthSample.FindAllStringSubmatch(string(metrics), -1) {
			healthy[sample[1]] = sample[2] == "1"
		}
	}
	return healthy
}

// serveFirstNode answers GET from the first node on a Unix socket, until stop is called. No node
// fails in these tests, so all nodes have the same keys.
func (in *installation) serveFirstNode(socket string) (stop func()) {
	m := miniredis.NewMiniRedis()
	unused, err := m.Dial() // starts the server without a TCP listener
	require.NoError(in.t, err)
	require.NoError(in.t, unused.Close())
	m.Server().SetPreHook(func(peer *server.Peer, command string, args ...string) bool {
		if command != "GET" {
			return false
		}
		if value, _, ok := in.nodes[0].Get(args[0]); ok {
			peer.WriteBulk(value)
		} else {
			peer.WriteNull()
		}
		return true
	})

	listener, err := net.Listen("unix", socket)
	require.NoError(in.t, err)
	var accepting sync.WaitGroup
	accepting.Go(func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			m.Server().ServeConn(conn)
		}
	})
	return func() {
		_ = listener.Close()
		accepting.Wait()
		m.Close()
	}
}

func runStatus(args []string) error {
	command := status.Command()
	command.HideHelp = true // the help flag is shared between commands
	command.ExitErrHandler = func(context.Context, *cli.Command, error) {}
	command.Before = func(ctx context.Context, c *cli.Command) (context.Context, error) { return ctx, input.Parse(c) }
	return command.Run(context.Background(), args)
}

// runCron runs the crontab from start until end. It calls observe a minute after each tick,
// while the jobs of that tick are running. The recipes' periods and deadlines are multiples of the
// interval, so that covers every period and every deadline.
func (in *installation) runCron(start, end time.Time, observe func()) {
	var hosts sync.WaitGroup
	for at := start; at.Before(end); at = at.Add(in.interval) {
		sleepUntil(at)
		in.tick(&hosts)
		time.Sleep(time.Minute)
		observe()
	}
	hosts.Wait()
}
