package harness

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/chaos/driver"
	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/anylock/workload"
)

// A connection gives [Redlock] and [Command] access to the run that calls them. It is passed in the
// context, so that both remain ordinary drivers.
type connection struct {
	*Cluster
	client    int
	isRedlock bool // set by Redlock
}

type connectionKey struct{}

// connect connects a client with d.
func (c *Cluster) connect(ctx context.Context, d driver.Driver, client int) (driver.Locker, error) {
	conn := &connection{Cluster: c, client: client}
	locker, err := d(context.WithValue(ctx, connectionKey{}, conn), c.Nodes(client))
	switch fault := c.needsRedlock(); {
	case err != nil:
		return nil, err
	case locker == nil:
		return nil, errors.New("the driver returned neither a Locker nor an error")
	case fault != "" && !conn.isRedlock:
		return nil, errors.Join(fmt.Errorf("the fault %s works only with this project's Go client", fault), locker.Close())
	}
	return locker, nil
}

// Redlock returns the driver for package redlock. The options may be nil. Options that the
// scenario sets override them, and the harness supplies the clock, the owner and the key prefix.
func Redlock(options *redlock.Options) driver.Driver {
	return func(ctx context.Context, nodes []driver.Node) (driver.Locker, error) {
		client, err := newClient(ctx, nodes, *cmp.Or(options, &redlock.Options{}))
		if err != nil {
			return nil, err
		}
		return redlockLocker{client}, nil
	}
}

func newClient(ctx context.Context, nodes []driver.Node, o redlock.Options) (*redlock.Client, error) {
	conn, ok := ctx.Value(connectionKey{}).(*connection)
	if !ok {
		var servers []*redis.Options
		for _, n := range nodes {
			servers = append(servers, &redis.Options{Addr: n.Addr, Username: n.Username, Password: n.Password, DB: n.DB})
		}
		return redlock.New(servers, &o)
	}
	conn.isRedlock = true
	o = conn.scenario.Redlock.override(o)
	conn.settings.Store(new(settingsOf(&o, conn.scenario.Nodes)))
	o.Owner, o.KeyPrefix = history.Owner(conn.client), conn.setup.Plan.KeyPrefix
	if o.Fencing && o.KeyPrefix != "" { // only the "urls" backend has a key prefix
		return nil, errFencingOnURLs
	}
	connections, clock := conn.backend.Client(conn.client)
	o.Clock = clock
	return redlock.NewFrom(connections, &o)
}

type redlockLocker struct{ client *redlock.Client }

func (l redlockLocker) TryAcquire(ctx context.Context, name string, ttl time.Duration) (driver.Lock, error) {
	return driverLock(l.client.TryAcquire(ctx, name, ttl))
}

func (l redlockLocker) Acquire(ctx context.Context, name string, ttl time.Duration) (driver.Lock, error) {
	return driverLock(l.client.Acquire(ctx, name, ttl))
}

func (l redlockLocker) Close() error { return l.client.Close() }

func driverLock(lock *redlock.Lock, err error) (driver.Lock, error) {
	switch {
	case errors.Is(err, redlock.ErrHeld):
		return nil, fmt.Errorf("%w: %w", driver.ErrHeld, err)
	case err != nil:
		return nil, err
	}
	return lock, nil
}

// Command returns a driver for a wrapper such as flock or "redlock run job-1", which acquires a
// lock, runs its remaining arguments and releases the lock. It needs a Unix system.
//
// The driver runs line with sh for every attempt, and appends a small probe program as the job. The
// lock counts as held from the probe's first answer to its last, so a killed job cannot cause a
// false overlap. An attempt that never starts the probe has failed.
//
// The faults "crash-client", "close-client" and "pause-client" send SIGKILL, SIGTERM and SIGSTOP to
// all processes in the command's session, unless the driver is wrapped in another. Except on Linux,
// the signals miss processes that start their own process group. The check "expiry" also pauses the
// command with SIGSTOP, so that it cannot renew its lock.
//
// The command's environment has these variables:
//
//	REDLOCK_NODES   the client's nodes, as comma-separated redis:// URLs
//	REDLOCK_NAME    a name for the lock
//	REDLOCK_TTL     the TTL, such as 2s
//	REDLOCK_TTL_MS  the TTL in milliseconds
//
// On the backend "urls", REDLOCK_PREFIX has a key prefix that starts with "redlock-chaos:", but
// nothing forces the command to use that prefix.
//
// If the wrapper sets REDLOCK_FENCE for its job, the harness checks the fencing tokens.
//
// The report's stderr.txt has the first 256 KiB and the end of each client's error output.
func Command(line string) driver.Driver {
	return func(ctx context.Context, nodes []driver.Node) (driver.Locker, error) {
		if line := strings.TrimSpace(line); line == "" || strings.ContainsAny(line[len(line)-1:], ";&|") {
			return nil, fmt.Errorf("command %q: want a command to which the job can be appended", line)
		}
		env := workload.Environment(nodes)
		if conn, ok := ctx.Value(connectionKey{}).(*connection); ok {
			env = append(env, conn.environment()...)
		}
		return &workload.Command{Line: line, Env: env}, nil
	}
}

// environment returns the run's options as variables for the redlock command.
func (c *connection) environment() []string {
	c.settings.Store(&settings{RedlockOptions: c.scenario.Redlock})
	env := c.scenario.Redlock.environment()
	if prefix := c.setup.Plan.KeyPrefix; prefix != "" {
		env = append(env, "REDLOCK_PREFIX="+prefix)
	}
	return env
}
