package holder_test

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/cmd/redlock/internal/app/fleettest"
	"github.com/quorumlock/redlock/internal/testkit/recipe"
	"github.com/quorumlock/redlock/once"
)

// do runs a command on server i.
func (f *fleet) do(i int, command ...string) any {
	f.Helper()
	reply, err := f.servers[i].Do(command...)
	require.NoError(f, err, command)
	return reply
}

// set stores a key on server i for an hour.
func (f *fleet) set(i int, key, value string) { f.Helper(); f.do(i, "SET", key, value, "EX", "3600") }

// values returns the value of key on each running server.
func (f *fleet) values(key string) (values []string) {
	f.Helper()
	for _, s := range f.servers {
		if s.Alive() {
			value, _, err := s.Get(key)
			require.NoError(f, err)
			values = append(values, value)
		}
	}
	return values
}

// fill stores n records on server i.
func (f *fleet) fill(i, n int) {
	f.Helper()
	f.do(i, "EVAL", "for n = 1, ARGV[1] do redis.call('SET', 'p:job'..n..'#done:2025-06-28', ARGV[2], 'EX', 3600) end return 1", "0", strconv.Itoa(n), fleettest.OldPeriodRecord)
}

// summary returns the line that "redlock repair" prints for server i.
func (f *fleet) summary(i, records, counters int) string {
	return fmt.Sprintf("%s: records copied: %d, fencing counters raised: %d\n", f.servers[i].Addr(), records, counters)
}

// finish runs period 2025-06-28 of the daily job "job", and reports whether the job ran.
func (f *fleet) finish(client *redlock.Client) (ran bool) {
	f.Helper()
	job, err := once.New(client, "job", once.Day, &once.Options{TTL: time.Hour})
	require.NoError(f, err)
	require.NoError(f, job.DoFor(f.Context(), "2025-06-28", func(context.Context, once.Period, *redlock.Lock) error { ran = true; return nil }))
	return ran
}

func TestRepairContinuesWithoutANodeThatRefusesWrites(t *testing.T) {
	for cause, fault := range map[string]func(*fleet){
		"cannot write to .*OOM":        func(f *fleet) { f.do(0, "CONFIG", "SET", "maxmemory", "1") },
		"cannot write to .*NOREPLICAS": func(f *fleet) { f.do(0, "CONFIG", "SET", "min-replicas-to-write", "1") },
	} {
		t.Run(cause, func(t *testing.T) {
			t.Parallel()
			f := newFleet(t, 3)
			f.fill(1, 600)
			f.do(1, "HSET", "p:redlock:fences", "7", "5")
			fault(f)
			status, out, errs := f.run("repair")
			assert.Equal(t, 69, status)
			assert.Equal(t, f.summary(0, 0, 0)+f.summary(1, 0, 0)+f.summary(2, 600, 1), out)
			assert.Regexp(t, "^redlock: "+cause+".*\n$", errs)
			assert.Contains(t, errs, f.servers[0].Addr())
		})
	}
}

func TestRepairWorksUnderTheDocumentedACL(t *testing.T) {
	f := newFleet(t, 3)
	grant := func(rule string) {
		for i := range f.servers {
			f.do(i, append([]string{"ACL", "SETUSER", "locks"}, strings.Fields(rule)...)...)
			f.do(i, "ACL", "LOG", "RESET")
		}
	}
	repairs := func(records, counters int) {
		status, out, _ := f.run("repair")
		assert.Zero(t, status)
		assert.Contains(t, out, f.summary(2, records, counters))
		for i := range f.servers {
			assert.Empty(t, f.do(i, "ACL", "LOG"))
		}
	}
	lacks := func(command string) {
		status, _, errs := f.run("repair")
		assert.Equal(t, 77, status)
		assert.Regexp(t, "NOPERM .*"+command, errs)
	}
	for i, s := range f.servers {
		f.do(i, recipe.SetUser(t, "locks", "resetkeys", "~p:*")...)
		f.urls[i] = "redis://locks:" + recipe.LocksPassword + "@" + s.Addr()
	}
	f.fill(0, 3)

	// Keep only the permissions that locking needs.
	const queueingAndFencing = "-zadd -zrem -zrank -publish -subscribe -pubsub|numsub -hget -hset"
	grant(queueingAndFencing + " -scan -hgetall")
	lacks("scan")
	grant("+scan")
	repairs(3, 0)

	f.do(0, "HSET", "p:redlock:fences", "7", "5")
	grant(strings.ReplaceAll(queueingAndFencing, "-", "+"))
	lacks("hgetall")
	f.do(2, "FLUSHALL")
	grant("+hgetall")
	repairs(3, 1)

	f.urls[0] = "redis://locks:wrong@" + f.servers[0].Addr()
	status, _, errs := f.run("repair")
	assert.Equal(t, 77, status)
	assert.Contains(t, errs, "WRONGPASS")
}
