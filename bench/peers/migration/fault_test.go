package migration_test

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"text/tabwriter"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/bench/peers/internal/peer"
	"github.com/quorumlock/redlock/chaos/driver"
	"github.com/quorumlock/redlock/internal/testbed/process"
	"github.com/quorumlock/redlock/internal/testbed/proxy"
	"github.com/quorumlock/redlock/internal/testbed/soak"
)

// idleTime exceeds the 5 s after which redlock checks a connection with a PING.
const idleTime = 6 * time.Second

type briefFault struct {
	name   string
	fault  proxy.Fault
	lasts  time.Duration // from the first affected command; 0 means no limit
	minTTL time.Duration
}

var (
	lockCommands = []string{"SET", "EVAL", "EVALSHA", "DELEX", "DELIFEQ"}
	stall        = proxy.Fault{Kind: proxy.Hold}
	loading      = proxy.Fault{Kind: proxy.ErrorReply, Reply: "LOADING"}

	briefFaults = []briefFault{
		{name: "300 ms stall", fault: stall, lasts: 300 * time.Millisecond},
		{name: "2 s stall", fault: stall, lasts: 2 * time.Second, minTTL: 30 * time.Second},
		{name: "200 ms round trip", fault: proxy.Fault{Kind: proxy.Latency, Min: 100 * time.Millisecond}},
		{name: "reset before execution", fault: proxy.Fault{Kind: proxy.Reset, Commands: lockCommands, Count: 1}},
		{name: "reset after execution", fault: proxy.Fault{Kind: proxy.EOFAfterApply, Commands: lockCommands, Count: 1}},
		{name: "25 ms of LOADING", fault: loading, lasts: 25 * time.Millisecond},
		{name: "100 ms of LOADING", fault: loading, lasts: 100 * time.Millisecond},
	}
)

// inject adds the fault to p. Its time starts with the next command, so that it cannot miss an
// automatic extension.
func (b briefFault) inject(p *proxy.Proxy) {
	if b.lasts > 0 {
		start := sync.OnceFunc(func() { time.AfterFunc(b.lasts, p.Heal) })
		b.fault.Match = func([]string) bool { start(); return true }
	}
	p.Add(b.fault)
}

// A subject is a library with default options, and one column of the summary.
type subject struct {
	name       string
	connect    driver.Driver
	operations []string
	mustPass   bool
}

var (
	calls    = []string{"acquire", "extend", "release"}
	subjects = []subject{
		{name: "redlock keep-alive", connect: defaultRedlock, operations: []string{"keep alive"}, mustPass: true},
		{name: "redlock", connect: defaultRedlock, operations: calls, mustPass: true},
		{name: "redislock", connect: peer.Redislock(nil, nil), operations: calls},
		{name: "redsync", connect: peer.Redsync(nil), operations: calls},
	}
)

type redlockLocker struct{ *redlock.Client }

func defaultRedlock(_ context.Context, nodes []driver.Node) (driver.Locker, error) {
	c, err := redlock.Open([]string{nodes[0].Addr}, nil)
	return redlockLocker{c}, err
}

func (c redlockLocker) TryAcquire(ctx context.Context, name string, ttl time.Duration) (driver.Lock, error) {
	return c.Client.TryAcquire(ctx, name, ttl)
}

type faultCase struct {
	subject   subject
	fault     briefFault
	operation string
	ttl, idle time.Duration
}

func (c faultCase) String() string {
	return fmt.Sprintf("%s/%s/%s/TTL %v/idle %v", c.subject.name, c.fault.name, c.operation, c.ttl, c.idle)
}

// faultCases returns all cases, the longest first.
func faultCases() (cases []faultCase) {
	for _, ttl := range []time.Duration{30 * time.Second, 5 * time.Second, 2 * time.Second, time.Second} {
		for _, s := range subjects {
			for _, f := range briefFaults {
				if ttl < f.minTTL {
					continue
				}
				for _, operation := range s.operations {
					c := faultCase{subject: s, fault: f, operation: operation, ttl: ttl}
					cases = append(cases, c)

					// Keep-alive needs no idle case: with a TTL of 30 s, it is idle for 10 s anyway.
					if operation == "acquire" || operation != "keep alive" && ttl > idleTime {
						c.idle = idleTime
						cases = append(cases, c)
					}
				}
			}
		}
	}
	return cases
}

// run returns the operation's error. It stops the test if a step before the fault fails.
func (c faultCase) run(t *testing.T, timing *soak.Timing, server string) error {
	ctx, name := testContext(t), c.String()
	p, err := proxy.Start(server, 1)
	require.NoError(t, err)
	defer p.Close()
	locker, err := c.subject.connect(ctx, []driver.Node{{Addr: p.Addr()}})
	require.NoError(t, err)
	defer locker.Close()

	// Connect and load the scripts, so that the fault hits a command that takes effect.
	held, err := locker.TryAcquire(ctx, name+"/warm-up", ttl)
	require.NoError(timing, err)
	require.NoError(timing, held.(driver.Extender).Extend(ctx, ttl))
	require.NoError(timing, held.Release(ctx))

	if c.operation != "acquire" {
		held, err = locker.TryAcquire(ctx, name, c.ttl)
		require.NoError(timing, err)
	}
	time.Sleep(c.idle)
	c.fault.inject(p)

	switch c.operation {
	case "acquire":
		_, err = locker.TryAcquire(ctx, name, c.ttl)
	case "extend":
		err = held.(driver.Extender).Extend(ctx, c.ttl)
	case "release":
		err = held.Release(ctx)
	case "keep alive":
		kept := held.(*redlock.Lock)
		require.NoError(timing, kept.KeepAlive(redlock.KeepAliveOptions{}))
		time.Sleep(c.ttl + time.Second)
		err = kept.Err()
	}
	assert.NotEmpty(timing, p.Counts(), "the fault hit no command")
	return err
}

func TestSoakOneNodeSurvivesBriefFaultsBesideTheOldLibraries(t *testing.T) {
	soak.Only(t)
	server := process.Nodes(t, 1, process.Config{})[0]
	cases := faultCases()
	passed := make([]bool, len(cases))

	// The cases mostly sleep, and t.Parallel would run only one per CPU.
	var running sync.WaitGroup
	for i, c := range cases {
		running.Go(func() {
			t.Run(c.String(), func(t *testing.T) {
				timing := soak.Begin(t)
				err := c.run(t, timing, server.Addr())
				passed[i] = err == nil
				if c.subject.mustPass {
					assert.NoError(timing, err)
				} else if err != nil {
					t.Log(err)
				}
			})
		})
		time.Sleep(50 * time.Millisecond) // simultaneous starts would compete for the CPU
	}
	running.Wait()

	t.Log("cases passed:\n" + summarize(cases, passed))
}

// summarize returns a table with a row for each fault and a column for each subject.
func summarize(cases []faultCase, passed []bool) string {
	type cell struct{ fault, subject string }
	passes, totals := map[cell]int{}, map[cell]int{}
	for i, c := range cases {
		at := cell{c.fault.name, c.subject.name}
		totals[at]++
		if passed[i] {
			passes[at]++
		}
	}

	var text strings.Builder
	table := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0)
	for _, s := range subjects {
		fmt.Fprint(table, "\t", s.name)
	}
	for _, f := range briefFaults {
		fmt.Fprint(table, "\n", f.name)
		for _, s := range subjects {
			at := cell{f.name, s.name}
			fmt.Fprintf(table, "\t%d/%d", passes[at], totals[at])
		}
	}
	_ = table.Flush()
	return text.String()
}
