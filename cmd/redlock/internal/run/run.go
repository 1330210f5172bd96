// Package run has the commands that run a job while they hold a lock.
package run

import (
	"cmp"
	"errors"
	"io/fs"
	"os/exec"
	"time"

	"github.com/urfave/cli/v3"

	"github.com/quorumlock/redlock/cmd/redlock/internal/exit"
	"github.com/quorumlock/redlock/cmd/redlock/internal/job"
	"github.com/quorumlock/redlock/cmd/redlock/internal/masters"
	"github.com/quorumlock/redlock/cmd/redlock/internal/plan"
)

// settings are the flags of the commands.
type settings struct {
	masters   masters.Settings
	ttl       time.Duration
	wait      string
	waitFor   time.Duration // wait, or forever
	skipHeld  bool
	grace     time.Duration
	timeout   time.Duration
	heldExit  int
	leftovers string
	fencing   bool
	result    string
	metrics   string
	keep      time.Duration // of the record that the job is done; 0: there is none

	keepFailed bool // there is a record of a job that has failed, too
}

// forever is a wait without an end.
const forever = time.Duration(-1)

// Command returns the command run.
func Command() *cli.Command {
	s := &settings{}
	return s.command("run", "run a job while holding a lock", runHelp, s.flags())
}

// Once returns the command once.
func Once() *cli.Command {
	s := &settings{}
	keep := &cli.DurationFlag{
		Name: "keep", Destination: &s.keep, Sources: cli.EnvVars("REDLOCK_KEEP"),
		DefaultText: "none, it is needed",
		Usage:       "for how long the job is not run again, from its start",
	}
	failed := &cli.BoolFlag{
		Name: "keep-failed", Destination: &s.keepFailed, Sources: cli.EnvVars("REDLOCK_KEEP_FAILED"),
		Usage: "do not run the job again if it has failed either, before somebody removes the record",
	}
	return s.command("once", "run a job once in a period, on one of several machines", onceHelp, append([]cli.Flag{keep, failed}, s.flags()...))
}

func (s *settings) command(name, usage, help string, flags []cli.Flag) *cli.Command {
	ownArgs := 1
	return &cli.Command{
		Name: name, Usage: usage, Description: help, Flags: flags,
		ArgsUsage:    "NAME JOB [ARGUMENT]...",
		StopOnNthArg: &ownArgs, // what follows the name is the job's

		HideHelpCommand: true, // a lock may have the name help
		Action:          s.action,
	}
}

func (s *settings) flags() []cli.Flag {
	return append([]cli.Flag{
		&cli.DurationFlag{Name: "ttl", Destination: &s.ttl, Value: 30 * time.Second, Sources: cli.EnvVars("REDLOCK_TTL"), Usage: "for how long a crash of this machine keeps others out; the job may take longer"},
		&cli.StringFlag{Name: "wait", Destination: &s.wait, Value: "0s", Sources: cli.EnvVars("REDLOCK_WAIT"), Usage: "how long to wait for the lock, or forever"},
		&cli.BoolFlag{Name: "skip-held", Destination: &s.skipHeld, Sources: cli.EnvVars("REDLOCK_SKIP_HELD"), Usage: "with -wait: wait for masters that are out of reach, but not for another holder"},
		&cli.DurationFlag{Name: "grace", Destination: &s.grace, Sources: cli.EnvVars("REDLOCK_GRACE"), DefaultText: "5s, or a quarter of -ttl if that is less", Usage: "from SIGTERM to SIGKILL when the job is ended"},
		&cli.DurationFlag{Name: "timeout", Destination: &s.timeout, Sources: cli.EnvVars("REDLOCK_TIMEOUT"), DefaultText: "never", Usage: "end the job after this time"},
		&cli.IntFlag{Name: "held-exit", Destination: &s.heldExit, Value: int(exit.Held), Sources: cli.EnvVars("REDLOCK_HELD_EXIT"), Usage: "exit status if another holds the lock"},
		&cli.StringFlag{Name: "leftovers", Destination: &s.leftovers, Value: string(job.Leave), Sources: cli.EnvVars("REDLOCK_LEFTOVERS"), Usage: "what to do about processes that outlive the job: warn, wait or kill"},
		&cli.BoolFlag{Name: "fencing", Destination: &s.fencing, Sources: cli.EnvVars("REDLOCK_FENCING"), Usage: "give the job a number, REDLOCK_FENCE, by which its store can refuse stale writers"},
		&cli.StringFlag{Name: "result", Destination: &s.result, Sources: cli.EnvVars("REDLOCK_RESULT"), Usage: "write what became of the call to this `file`, as JSON"},
		&cli.StringFlag{Name: "metrics-file", Destination: &s.metrics, Sources: cli.EnvVars("REDLOCK_METRICS_FILE"), Usage: "write metrics to this `file`, for the textfile collector of Prometheus' node_exporter"},
	}, s.masters.Flags()...)
}

// check returns the job.
func (s *settings) check(c *cli.Command) (args []string, err error) {
	if args = c.Args().Tail(); len(args) > 0 && args[0] == "--" {
		args = args[1:]
	}
	if len(args) == 0 {
		return nil, exit.Errorf(exit.Usage, "want the name of a lock and a job, see redlock %s -h", c.Name)
	}
	if !c.IsSet("grace") {
		s.grace = min(5*time.Second, s.ttl/4)
	}
	if s.wait == "forever" {
		s.waitFor = forever
	} else if s.waitFor, err = time.ParseDuration(cmp.Or(s.wait, "0s")); err != nil || s.waitFor < 0 {
		return nil, exit.Errorf(exit.Usage, "-wait or REDLOCK_WAIT is %q, want a time such as 90s, or forever", s.wait)
	}
	s.leftovers = cmp.Or(s.leftovers, string(job.Leave))
	switch job.Leftovers(s.leftovers) {
	case job.Leave, job.Await, job.Kill:
	default:
		return nil, exit.Errorf(exit.Usage, "-leftovers or REDLOCK_LEFTOVERS is %q, want warn, wait or kill", s.leftovers)
	}
	if s.heldExit < 0 || s.heldExit > 255 {
		return nil, exit.Errorf(exit.Usage, "-held-exit or REDLOCK_HELD_EXIT is %d, want 0 to 255", s.heldExit)
	}
	return args, s.checkTimes(c)
}

// checkTimes returns an error for times that do not fit.
func (s *settings) checkTimes(c *cli.Command) error {
	if s.grace < 0 || s.timeout < 0 {
		return exit.Errorf(exit.Usage, "-grace %v, -timeout %v: want at least 0", s.grace, s.timeout)
	}
	if c.Name == "once" && s.keep < s.ttl {
		return exit.Errorf(exit.Usage, "-keep %v, want at least -ttl, which is %v", s.keep, s.ttl)
	}
	if least := s.user().ShortestTTL(); s.ttl < least {
		return exit.Errorf(exit.Usage, "-ttl %v is too short for -grace %v: want at least %v", s.ttl, s.grace, least)
	}
	return nil
}

// user returns what the times of the lock follow from.
func (s *settings) user() plan.User {
	return plan.User{NodeTimeout: s.masters.NodeTimeout, Grace: s.grace}
}

// lookPath returns where the job's program is.
func lookPath(name string) (string, error) {
	path, err := exec.LookPath(name)
	switch {
	case err == nil:
		return path, nil
	case errors.Is(err, fs.ErrPermission):
		return "", &exit.Error{Code: exit.NoExec, Err: err}
	default:
		return "", &exit.Error{Code: exit.NotFound, Err: err}
	}
}
