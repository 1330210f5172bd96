//go:build unix

package run

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"os"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/urfave/cli/v3"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/cmd/redlock/internal/exit"
	"github.com/quorumlock/redlock/cmd/redlock/internal/job"
	"github.com/quorumlock/redlock/cmd/redlock/internal/textfile"
)

// A keeper holds a lock for a job.
type keeper struct {
	*settings
	name    string
	log     *slog.Logger
	signals *signals
	guard   *job.Guard
	client  *redlock.Client
	lock    *redlock.Lock
	until   atomic.Int64 // the job's deadline, on the clock of job.Now
	outcome outcome

	extended  chan struct{} // the lock may have a new end
	troubles  chan error    // of extensions: the first that failed, nil when one succeeded after that
	inTrouble atomic.Bool
}

// errSilent is an error that the exit status alone tells.
var errSilent = errors.New("")

// action validates the arguments of run or once and runs the job.
func (s *settings) action(ctx context.Context, c *cli.Command) error {
	k := &keeper{settings: s, name: c.Args().First(), log: slog.Default()}
	k.outcome.Version, k.outcome.Name, k.outcome.Began = 1, k.name, time.Now()
	job, err := s.check(c)
	if err == nil {
		k.log, err = s.masters.Logger()
	}
	if err != nil {
		k.tell(err)
		return err
	}
	return k.run(ctx, job)
}

// run runs the job under the lock and tells what became of it.
func (k *keeper) run(ctx context.Context, args []string) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	k.signals = listen(cancel)
	k.extended, k.troubles = make(chan struct{}, 1), make(chan error, 16)
	err := k.hold(ctx, args)
	k.tell(err)
	k.signals.dieOf(err)
	if k.masters.Log == "json" && err != nil && err.Error() != "" {
		k.log.Error(err.Error())
		return &exit.Error{Code: exit.CodeOf(err), Err: errSilent}
	}
	return err
}

// tell writes the files that say what became of the call.
func (k *keeper) tell(err error) {
	k.outcome.conclude(err)
	for _, p := range k.outcome.Leftovers {
		k.log.Warn("a process of the job goes on without the lock", "lock", k.name, "pid", p.Pid, "command", p.Command)
	}
	if k.result != "" {
		k.check("-result", textfile.Write(k.result, k.outcome.json()))
	}
	if k.metrics != "" {
		k.check("-metrics-file", textfile.Update(k.metrics, func(old string) (string, error) { return k.outcome.metrics(old), nil }))
	}
}

func (k *keeper) check(what string, err error) {
	if err != nil {
		k.log.Warn("cannot write the file of "+what, "err", err)
	}
}

// hold acquires the lock, runs the job and releases the lock.
func (k *keeper) hold(ctx context.Context, args []string) error {
	path, err := lookPath(args[0])
	if err != nil {
		return err
	}
	if job.Missing != "" {
		k.log.Info("on this system " + job.Missing)
	}
	// The guard starts while the masters answer.
	if k.guard, err = job.NewGuard(); err != nil {
		return &exit.Error{Code: exit.CannotFork, Err: err}
	}
	defer k.guard.Close()
	k.client, err = k.masters.Client(redlock.Options{
		StopMargin: k.grace + k.user().Slack(),
		Fencing:    k.fencing,
		Trace:      &redlock.Trace{Extended: k.noteExtension, Ended: k.noteEnd},
	})
	if err != nil {
		return err
	}
	defer k.shutdown()
	if err = k.acquire(ctx); err == nil {
		err = k.release(k.work(ctx, path, args))
	}
	if sig := k.signals.last(); sig != 0 && errors.Is(err, context.Canceled) {
		return signalled(sig)
	}
	return err
}

func (k *keeper) acquire(ctx context.Context) (err error) {
	switch k.waitFor {
	case 0:
		k.lock, err = k.client.TryAcquire(ctx, k.name, k.ttl)
	case forever:
		k.lock, err = k.client.Acquire(ctx, k.name, k.ttl, k.skip)
	default:
		k.lock, err = k.client.Acquire(ctx, k.name, k.ttl, k.skip, redlock.WaitAtMost(k.waitFor))
	}
	if err == nil {
		k.outcome.Token, k.outcome.Fence = k.lock.Token(), k.lock.Fence()
		return nil
	}
	k.outcome.refused(err)
	if exit.CodeOf(err) == exit.Held {
		k.outcome.Outcome = "held"
		k.say("another holds the lock", "lock", k.name, "holder", k.outcome.Holder)
		return &exit.Error{Code: exit.Code(k.heldExit), Err: errSilent}
	}
	return err
}

func (k *keeper) skip(o *redlock.Options) { o.SkipHeld = k.skipHeld }

// say logs what somebody at a terminal wants to know, while cron would mail it every night.
func (k *keeper) say(text string, args ...any) {
	level := slog.LevelInfo
	if to, err := os.Stderr.Stat(); err == nil && to.Mode()&os.ModeCharDevice != 0 {
		level = slog.LevelWarn
	}
	k.log.Log(context.Background(), level, text, args...)
}

// work runs the job, and returns when nothing of it is left that needs the lock.
func (k *keeper) work(ctx context.Context, path string, args []string) error {
	if done, err := k.isDone(ctx); err != nil || done {
		return err
	}
	if err := k.lock.KeepAlive(redlock.KeepAliveOptions{}); err != nil {
		return err
	}
	k.setEnvironment()
	k.putOff()
	began := job.Now()
	err := k.signals.start(k.guard, job.Command{
		Path: path, Args: args, Env: os.Environ(),
		Until: time.Duration(k.until.Load()), Grace: k.grace, Leftovers: job.Leftovers(k.leftovers),
	})
	if err != nil {
		return startError(err)
	}
	go k.watch()
	go k.logTroubles() // apart: nobody may read them
	timedOut := atomic.Bool{}
	if k.timeout > 0 {
		defer time.AfterFunc(k.timeout, func() { timedOut.Store(true); k.guard.Stop() }).Stop()
	}
	result, err := k.guard.Wait()
	failed := k.judge(result, err, timedOut.Load())
	if failed != nil && (!k.keepFailed || exit.CodeOf(failed) == exit.Lost) { // then another may run, and says how it ends
		return failed
	}
	recorded := k.record(began, failed != nil)
	if failed != nil && recorded != nil {
		k.log.Warn("the job may run again, since there is no record that it has failed", "lock", k.name, "err", recorded)
	}
	return cmp.Or(failed, recorded)
}

// logTroubles logs which outage the lock survives, when extensions begin to fail, and when they
// succeed again.
func (k *keeper) logTroubles() {
	survives := k.user().Survives(k.ttl)
	k.log.Info("the job survives an outage of all masters", "of", max(0, survives).Truncate(100*time.Millisecond), "ttl", k.ttl)
	for trouble := range k.troubles {
		if trouble != nil {
			k.log.Warn("the lock cannot be extended now", "lock", k.name, "remaining", k.lock.Remaining(), "err", trouble)
		} else {
			k.log.Warn("the lock is extended again", "lock", k.name)
		}
	}
}

// watch tells the guard of each new end of the lock, and of its loss.
func (k *keeper) watch() {
	for {
		select {
		case <-k.extended:
			k.putOff()
			k.guard.Extend(time.Duration(k.until.Load()))
		case <-k.lock.Done():
			if errors.Is(k.lock.Err(), redlock.ErrLost) {
				k.guard.Stop()
			}
			return
		}
	}
}

// putOff sets the job's deadline by what is left of the lock.
func (k *keeper) putOff() {
	now := job.Now() // first: after a pause in between the deadline is early, not late
	if left := k.lock.Remaining(); left > 0 {
		k.until.Store(int64(now + left - k.user().Slack()))
	}
}

func (k *keeper) noteExtension(_ context.Context, i redlock.ExtendedInfo) {
	if i.Err == nil {
		k.outcome.extensions.Add(1)
		select {
		case k.extended <- struct{}{}:
		default:
		}
	}
	if k.inTrouble.Swap(i.Err != nil) != (i.Err != nil) {
		select {
		case k.troubles <- i.Err:
		default:
		}
	}
}

func (k *keeper) noteEnd(_ context.Context, i redlock.EndedInfo) {
	if i.Name == k.name { // and not its record
		k.outcome.least.Store(int64(i.LeastRemaining))
	}
}

// setEnvironment sets what the job is told of its lock, in place of what this process may have
// been told of another.
func (k *keeper) setEnvironment() {
	fence := ""
	if k.lock.Fence() > 0 {
		fence = strconv.FormatInt(k.lock.Fence(), 10)
	}
	for name, value := range map[string]string{
		"REDLOCK_NAME":   k.name,
		"REDLOCK_TOKEN":  k.lock.Token(),
		"REDLOCK_TTL_MS": strconv.FormatInt(k.ttl.Milliseconds(), 10),
		"REDLOCK_FENCE":  fence,
	} {
		_ = os.Unsetenv(name)
		if value != "" {
			_ = os.Setenv(name, value)
		}
	}
}

// release releases the lock after a job with the result err, and returns that, or that the
// lock was lost before.
func (k *keeper) release(err error) error {
	inTime := job.Now() < time.Duration(k.until.Load())
	failed := k.lock.Release(context.Background())
	switch {
	case failed == nil || exit.CodeOf(err) == exit.Lost:
		return err
	case inTime && errors.Is(failed, redlock.ErrLost):
		return exit.Errorf(exit.Lost, "another may have run at the same time: %w", failed)
	}
	k.log.Warn("the lock was not released", "lock", k.name, "err", failed)
	return err
}

// shutdown lets the client delete what is left on masters.
func (k *keeper) shutdown() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	_ = k.client.Shutdown(ctx)
}
