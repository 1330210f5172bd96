package redis_test

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/testbed/process"
)

func init() { programs["resumer"] = resumer }

func TestTwoProcessesResumeOneTicketAndAtMostOneHolds(t *testing.T) {
	for _, killed := range []int{0, 1} {
		t.Run(fmt.Sprintf("%d of 5 nodes killed", killed), func(t *testing.T) { testResumeRace(t, killed) })
	}
}

func testResumeRace(t *testing.T, killed int) {
	const ttl = time.Hour // a leaked key does not expire during the test
	rounds := 1000
	if testing.Short() {
		rounds = 100
	}
	masters := startServers(t, 5, process.Config{})
	o := order{TTL: ttl}
	for _, opt := range options(masters) {
		o.Addrs = append(o.Addrs, opt.Addr)
	}
	parent := newClient(t, options(masters), transferOptions())
	children := []*program{run(t, "resumer", o), run(t, "resumer", o)}
	for _, child := range children {
		child.next("ready")
	}
	for _, m := range masters[:killed] {
		m.Down()
	}

	wins := make([]int, len(children))
	var neither, undecided int
	var fence int64 // fencing token of the latest holder
	for round := range rounds {
		ctx, cancel := context.WithTimeout(t.Context(), bound)
		lock, err := parent.Acquire(ctx, "job", ttl)
		cancel()
		require.NoError(t, err, "round %d", round)
		require.Greater(t, lock.Fence(), fence, "round %d", round)
		fence = lock.Fence()
		ticket, err := lock.Detach()
		require.NoError(t, err)

		for i := range children { // alternate which child gets the ticket first
			children[(round+i)%len(children)].tell("resume " + ticket)
		}
		answers := make([]string, len(children))
		for i, child := range children {
			answers[i] = child.next("held", "lost", "no quorum")
		}
		winner := -1
		for i, answer := range answers {
			if answer == "no quorum" {
				// This Resume overlapped the other child's Resume, so its result depended on the
				// dead node.
				require.Positive(t, killed, "round %d: ErrNoQuorum with all nodes up", round)
				undecided++
				children[i].tell("resume " + ticket)
				answer = children[i].next("held", "lost", "no quorum")
				require.Equal(t, "lost", answer, "round %d: second call", round)
			}
			if answer == "lost" {
				continue
			}
			require.Equal(t, -1, winner, "round %d: two holders", round)
			resumed, err := strconv.ParseInt(strings.TrimPrefix(answer, "held "), 10, 64)
			require.NoError(t, err)
			require.Greater(t, resumed, fence, "round %d", round)
			winner, fence = i, resumed
		}
		if winner < 0 {
			neither++
			continue
		}
		wins[winner]++
		children[winner].tell("release")
		children[winner].next("released")
	}
	t.Logf("%d rounds: the processes won %v, neither won %d, and %d losers first got ErrNoQuorum", rounds, wins, neither, undecided)
	require.Less(t, neither, rounds, "no ticket was resumed")

	for _, child := range children {
		child.tell("shutdown")
	}
	require.NoError(t, parent.Shutdown(t.Context()))
	for _, child := range children {
		child.next("closed")
	}
	for _, m := range masters[killed:] {
		require.Equal(t, []any{"redlock:fences"}, m.Do("KEYS", "*"))
	}
}

func transferOptions() *redlock.Options {
	return &redlock.Options{Fencing: true, NodeTimeout: bound, RetryMin: time.Millisecond, RetryMax: 20 * time.Millisecond}
}

// tell writes a line to the program's standard input.
func (p *program) tell(line string) {
	p.tb.Helper()
	_, err := fmt.Fprintln(p.stdin, line)
	require.NoError(p.tb, err)
}

// resumer answers each of the commands "resume TICKET", "release" and "shutdown" with a line.
func resumer() {
	redis.SetLogger(unwanted{})
	ctx, in := context.Background(), bufio.NewScanner(os.Stdin)
	answer := func(line string, err error) {
		if err != nil {
			line = fmt.Sprintf("WRONG instead of %s: %q", line, fmt.Sprintf("%+v", err))
		}
		fmt.Println(line)
	}

	var o order
	in.Scan()
	if err := json.Unmarshal(in.Bytes(), &o); err != nil {
		panic(err)
	}
	var nodes []*redis.Options
	for _, addr := range o.Addrs {
		nodes = append(nodes, &redis.Options{Addr: addr})
	}
	client, err := redlock.New(nodes, transferOptions())
	if err != nil {
		panic(err)
	}
	answer("ready", client.Connect(ctx))

	var lock *redlock.Lock
	for in.Scan() {
		switch command, ticket, _ := strings.Cut(in.Text(), " "); command {
		case "resume":
			switch lock, err = client.Resume(ctx, ticket, o.TTL); {
			case errors.Is(err, redlock.ErrLost):
				answer("lost", nil)
			case errors.Is(err, redlock.ErrNoQuorum):
				answer("no quorum", nil)
			default:
				answer(fmt.Sprint("held ", lock.Fence()), err)
			}
		case "release": // fails if the loser has deleted the winner's keys
			answer("released", lock.Release(ctx))
		case "shutdown":
			answer("closed", client.Shutdown(ctx))
		}
	}
}
