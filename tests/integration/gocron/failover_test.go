package gocron_test

import (
	"bufio"
	"context"
	"fmt"
	"log"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/go-co-op/gocron/v2"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/testbed/process"
	"github.com/quorumlock/redlock/internal/testbed/reexec"
	"github.com/quorumlock/redlock/internal/testbed/soak"
	"github.com/quorumlock/redlock/redlockgocron"
)

func init() {
	reexec.Register("scheduler", func(urls string) int {
		log.Print(runScheduler(strings.Fields(urls)))
		return 1
	})
}

// runScheduler prints the process ID every 10 ms while this process leads.
func runScheduler(urls []string) error {
	client, err := redlock.Open(urls, nil)
	if err != nil {
		return err
	}
	elector, err := redlockgocron.NewElector(client, "leader", ttl)
	if err != nil {
		return err
	}
	scheduler, err := gocron.NewScheduler(gocron.WithDistributedElector(elector))
	if err != nil {
		return err
	}
	_, err = scheduler.NewJob(gocron.DurationJob(10*time.Millisecond), gocron.NewTask(func() { fmt.Println(os.Getpid()) }))
	if err != nil {
		return err
	}
	scheduler.Start()
	return elector.Run(context.Background())
}

func TestSoakKilledLeaderIsReplacedWithinTheTTLAndASecond(t *testing.T) {
	soak.Only(t)
	servers, urls := startServers(t)
	output, input, err := os.Pipe()
	require.NoError(t, err)
	defer output.Close()
	defer input.Close()

	schedulers := map[string]*process.Child{} // by process ID
	start := func() {
		cmd, err := reexec.Command("scheduler", strings.Join(urls, " "))
		require.NoError(t, err)
		cmd.Stdout, cmd.Stderr = input, os.Stderr
		child, err := process.StartChild(cmd)
		require.NoError(t, err)
		t.Cleanup(func() { assert.NoError(t, child.Kill()) })
		schedulers[strconv.Itoa(child.Pid())] = child
	}
	lines := bufio.NewScanner(output)
	nextRun := func() (pid string) {
		require.NoError(t, output.SetReadDeadline(time.Now().Add(time.Minute)))
		require.True(t, lines.Scan(), "no scheduler runs the job")
		return lines.Text()
	}
	for range 3 {
		start()
	}

	leader := nextRun()
	for round := range 6 {
		if round == 3 {
			require.NoError(t, servers[0].Kill())
		}
		// Outlast the TTL, and kill each leader at another point between its extensions.
		timing := soak.Begin(t)
		for since := time.Now(); time.Since(since) < ttl+time.Duration(round%3)*ttl/9; {
			require.Equal(timing, leader, nextRun(), "the leader changed without a crash")
		}
		killed, old := time.Now(), leader
		require.NoError(t, schedulers[old].Kill())
		for leader == old {
			leader = nextRun()
		}
		took := time.Since(killed)
		t.Logf("round %d: the next leader ran the job %v after SIGKILL", round, took.Round(time.Millisecond))
		assert.Less(timing, took, ttl+time.Second)
		start()
	}
}
