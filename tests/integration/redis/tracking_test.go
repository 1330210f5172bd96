package redis_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/testbed/process"
	"github.com/quorumlock/redlock/internal/testbed/sentinel"
	"github.com/quorumlock/redlock/internal/testbed/soak"
	"github.com/quorumlock/redlock/tests/integration/internal/fixture"
)

// These tests follow the rule Confirm in docs/algorithm.md, for losses that close no connection. Their locks
// last an hour without keep-alive, so only a report can make a holder notice such a loss.

// awaitTracking waits until each master tracks count keys.
func awaitTracking(t *testing.T, count int, masters ...master) {
	t.Helper()
	for _, m := range masters {
		eventually(t, bound, fmt.Sprintf("%v tracks %d keys", m, count), func() bool { return m.Process.Tracks(count) })
	}
}

// noticeLosses takes a held key from one master after another, in each possible way. It returns the longest
// time until the holder has repaired the master or, if that is the only node, has ended the lock.
func noticeLosses(t *testing.T, masters []master, nodes []*redis.Options, opts *redlock.Options) (slowest time.Duration) {
	repaired := make(chan struct{}, 1)
	opts.Trace = &redlock.Trace{Repaired: func(_ context.Context, i redlock.RepairedInfo) {
		if i.Forgot {
			repaired <- struct{}{}
		}
	}}
	client := newClient(t, nodes, opts)

	for name, lose := range fixture.ReportedLosses {
		lock := acquire(t, client, name, time.Hour)
		eventually(t, bound, "every node has the key", func() bool { return holders(masters, lock) == len(masters) })
		for _, m := range masters {
			awaitTracking(t, 1, m)
			began := time.Now()
			lose(m, name)
			select {
			case <-repaired:
				slowest = max(slowest, time.Since(began))
				require.True(t, holdsLock(m, lock), name)
				require.NoError(t, lock.Extend(t.Context(), time.Hour), name) // confirms the repair before the next loss
			case <-lock.Done():
				slowest = max(slowest, time.Since(began))
				require.Len(t, masters, 1, "%s: %v", name, lock.Err())
				require.ErrorIs(t, lock.Err(), redlock.ErrLost, name)
			case <-time.After(bound):
				require.FailNow(t, "the holder has not noticed the "+name)
			}
		}

		assert.Equal(t, len(masters) > 1, lock.Release(t.Context()) == nil, name)
		eventuallyClean(t, masters, bound)
		forget(masters[0]) // a server keeps tracking the absent key of a lost lock
	}
	return slowest
}

func TestAHolderNoticesEachReportedLoss(t *testing.T) {
	t.Parallel()
	for _, count := range []int{1, 3} {
		onPlainAndTLS(t, count, func(t *testing.T, masters []master, nodes []*redis.Options) {
			noticeLosses(t, masters, nodes, patient())
		})
	}
}

func TestSoakAHolderNoticesEachReportedLossWithinHalfASecond(t *testing.T) {
	soak.Only(t)
	for _, count := range []int{1, 3, 5} {
		onPlainAndTLS(t, count, func(t *testing.T, masters []master, nodes []*redis.Options) {
			timing := soak.Begin(t)
			slowest := noticeLosses(t, masters, nodes, &redlock.Options{})
			t.Logf("%d nodes: %v", count, slowest)
			assert.Less(timing, slowest, 500*time.Millisecond)
		})
	}
}

// The versions differ in when they send a push, and in which reads of a script they track.
func TestTrackingWorksOnServersOfOtherVersions(t *testing.T) {
	t.Parallel()
	for _, program := range otherServers(t) {
		t.Run(filepath.Base(program), func(t *testing.T) {
			config := process.Config{Command: []string{program}}
			for _, count := range []int{1, 3, 5} {
				masters := startServers(t, count, config)
				t.Logf("%d nodes: %v", count, noticeLosses(t, masters, options(masters), patient()))
			}
			checkRenewalsCauseNoConfirmation(t, startServers(t, 1, config)[0])
			checkReleasesLeaveNoTrackedKey(t, startServers(t, 1, config)[0], 10_000)
		})
	}
}

func TestRenewalsCauseNoConfirmation(t *testing.T) {
	t.Parallel()
	checkRenewalsCauseNoConfirmation(t, startServers(t, 1, process.Config{})[0])
}

func checkRenewalsCauseNoConfirmation(t *testing.T, m master) {
	const renewals = 20
	client := newClient(t, options([]master{m}), patient())
	lock := acquire(t, client, "job", time.Hour)
	awaitTracking(t, 1, m)

	monitor, err := m.Process.Monitor()
	require.NoError(t, err)
	defer func() { assert.NoError(t, monitor.Close()) }()
	for i := range renewals {
		require.NoError(t, lock.Extend(t.Context(), time.Hour+time.Duration(i)*time.Minute))
		require.NoError(t, acquire(t, client, "short", time.Hour).Release(t.Context()))
	}
	m.Do("DEL", "job")
	eventually(t, bound, "the holder notices the delete", func() bool { return lock.Err() != nil })

	commands, err := monitor.Commands()
	require.NoError(t, err)
	extensions := 0
	for _, c := range commands {
		if strings.HasPrefix(c.Args[0], "eval") && c.Args[3] == "job" {
			extensions++
		}
	}
	assert.Equal(t, renewals+1, extensions, "the renewals, and the confirmation after the delete")
}

func TestReleasesLeaveNoTrackedKey(t *testing.T) {
	t.Parallel()
	checkReleasesLeaveNoTrackedKey(t, startServers(t, 1, process.Config{})[0], 500)
}

func checkReleasesLeaveNoTrackedKey(t *testing.T, m master, count int) {
	client := newClient(t, options([]master{m}), patient())
	locks := make([]*redlock.Lock, count)
	for i := range locks {
		locks[i] = acquire(t, client, fmt.Sprint("job-", i), time.Hour)
	}
	awaitTracking(t, count, m)

	for i, lock := range locks {
		if i%10 == 0 { // turns the tracking on again between releases
			require.NoError(t, lock.Extend(t.Context(), 2*time.Hour))
		}
		require.NoError(t, lock.Release(t.Context()))
	}
	assert.True(t, m.Process.Tracks(0), m.Do("INFO", "stats"))
}

func TestAHolderNoticesLossesAfterASentinelFailover(t *testing.T) {
	t.Parallel()
	g := sentinel.Start(t, process.Config{})
	client := fromClients(t, patient(), failoverClient(t, g.Options()))
	lock := acquire(t, client, "job", time.Hour)
	promoted := asMaster(t, g.Replica)
	eventually(t, bound, "the replica has the key", func() bool { return holdsLock(promoted, lock) })
	awaitTracking(t, 1, asMaster(t, g.Master)) // otherwise a slow client could take the crash for a proxy's hang-up

	require.NoError(t, g.Master.Kill())
	g.Failover()
	awaitTracking(t, 1, promoted)
	require.NoError(t, lock.Err())

	forget(promoted)
	eventually(t, bound, "the holder notices the flush", func() bool { return errors.Is(lock.Err(), redlock.ErrLost) })
}

func TestAHolderNoticesThatItsMasterHasCopiedAnEmptyServer(t *testing.T) {
	t.Parallel()
	masters := startServers(t, 2, process.Config{Args: []string{"--repl-diskless-sync-delay", "0"}})
	lock := acquire(t, newClient(t, options(masters[:1]), patient()), "job", time.Hour)
	awaitTracking(t, 1, masters[0])

	host, port, err := net.SplitHostPort(masters[1].String())
	require.NoError(t, err)
	masters[0].Do("REPLICAOF", host, port)
	eventually(t, bound, "the holder notices the loss", func() bool { return errors.Is(lock.Err(), redlock.ErrLost) })
}

func TestLocksWorkIfTheACLForbidsTracking(t *testing.T) {
	t.Parallel()
	m := startServers(t, 1, process.Config{})[0]
	m.Do("ACL", "SETUSER", "locks", "on", ">secret", "~*", "&*", "+@all", "-client|tracking")
	opts := patient()
	opts.Trace = &redlock.Trace{NodeChanged: func(h redlock.NodeHealth) { assert.NoError(t, h.Err) }}
	client := newClient(t, []*redis.Options{{Addr: m.String(), Username: "locks", Password: "secret"}}, opts)

	lock := acquire(t, client, "job", time.Hour)
	eventually(t, bound, "the server has refused", func() bool { return fmt.Sprint(m.Do("ACL", "LOG")) != "[]" })
	require.NoError(t, lock.Extend(t.Context(), time.Hour))
	require.NoError(t, lock.Release(t.Context()))
}
