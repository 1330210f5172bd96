package redis_test

import (
	"context"
	"errors"
	"fmt"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/internal/testbed/soak"
	"github.com/quorumlock/redlock/internal/testkit/race"
)

func init() { programs["waiter"] = waiter }

// waiter waits for an unavailable lock for the order's TTL, and prints the CPU time that it used.
func waiter() {
	o, client := begin()
	wait := func(d time.Duration) {
		ctx, cancel := context.WithTimeout(context.Background(), d)
		defer cancel()
		if _, err := client.Acquire(ctx, o.Name, o.TTL); !errors.Is(err, context.DeadlineExceeded) {
			fmt.Println("WRONG", err)
		}
	}
	wait(o.TTL / 10) // warm up: connect and allocate memory
	before := cpuTime()
	wait(o.TTL)
	fmt.Println("cpu", int64(cpuTime()-before))
	select {}
}

// cpuTime returns the CPU time that this process has used so far.
func cpuTime() time.Duration {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		panic(err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// The waiter runs in its own process, so that its CPU time can be measured.
func TestWaiterUsesLittleCPUAndFewCommands(t *testing.T) {
	t.Parallel()
	onLayers(t, testWaiterCost, functional)
}

func TestSoakWaiterUsesLittleCPUAndFewCommands(t *testing.T) {
	soak.Only(t)
	onLayers(t, testWaiterCost, realTime)
}

func testWaiterCost(t *testing.T, l layer) {
	// The waiter may make at most 50 attempts. At full backoff they average 505 ms apart.
	const wait, turns = 5 * time.Second, 50
	for name, block := range map[string]func(m master){
		"held":      func(m master) { set(m, "job", stranger, time.Hour) },
		"read only": func(m master) { m.Do("REPLICAOF", "127.0.0.1", 1) },
		"refused":   func(m master) { m.Down() },
	} {
		l.subtest(t, name, func(t *testing.T, l layer) {
			masters := l.start(t, 3)
			for _, m := range masters {
				block(m)
			}
			p := run(t, "waiter", order{Addrs: addrs(masters), Name: "job", TTL: wait, RetryMax: time.Second})
			var cpu time.Duration
			_, err := fmt.Sscan(p.next("cpu")[len("cpu "):], (*int64)(&cpu))
			require.NoError(t, err)
			share := 0.02
			if race.Enabled {
				share = 0.1
			}
			if l.timed {
				assert.LessOrEqual(l.timing, cpu.Seconds(), share*wait.Seconds(), "seconds of CPU time in %v", wait)
			}
			if name == "refused" {
				return
			}
			for _, m := range masters {
				sets, scripts := calls(t, m, "set"), calls(t, m, "evalsha")+calls(t, m, "eval")
				assert.Positive(t, sets, "it does try")
				assert.LessOrEqual(t, sets, turns)
				assert.LessOrEqual(t, scripts, turns+1, "an undo each, and the script's source")
			}
		})
	}
}
