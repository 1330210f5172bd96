package redlockprom_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/redlockprom"
	"github.com/quorumlock/redlock/redlocktest"
)

// A quietProcess uses a client with few acquisitions, until the test ends.
type quietProcess func(t *testing.T, client *redlock.Client, nodes []*redlocktest.Node)

func leader(t *testing.T, client *redlock.Client, _ []*redlocktest.Node) {
	assert.Error(t, client.Lead(t.Context(), "election", 30*time.Second, func(ctx context.Context, _ *redlock.Lock) error {
		<-ctx.Done()
		return nil
	}))
}

func standby(t *testing.T, client *redlock.Client, nodes []*redlocktest.Node) {
	for _, n := range nodes {
		n.Set("election", "another leader", 2*hour)
	}
	leader(t, client, nodes)
}

func rareJob(t *testing.T, client *redlock.Client, _ []*redlocktest.Node) {
	for {
		assert.NoError(t, client.TryDo(t.Context(), "job", 30*time.Second, func(context.Context, *redlock.Lock) error { return nil }))
		select {
		case <-time.After(20 * time.Minute):
		case <-t.Context().Done():
			return
		}
	}
}

// A nodeFault affects one of three nodes from the moment at which a process starts.
type nodeFault struct {
	answer   node.Answer
	setsOnly bool
	length   time.Duration
	alert    string // empty if no alert may fire
}

// A failingNode has a fault from the given time on.
type failingNode struct {
	node.Node
	fault nodeFault
	from  time.Time
}

func (n failingNode) Send(r *node.Request) {
	age := time.Since(n.from)
	if age < 0 || age >= n.fault.length || n.fault.setsOnly && !r.Op.Sets() {
		n.Node.Send(r)
	} else if r.Begin() {
		r.Answer(n.fault.answer)
	}
}

func TestAQuietProcessAlertsOnlyIfAFaultLasts(t *testing.T) {
	rules := readRules(t)
	refused := node.Answer{Vote: node.VoteNotSent, Err: errors.New("connection refused")}
	loading := node.Answer{Vote: node.VoteError, Err: errors.New("LOADING Redis is loading the dataset in memory")}
	full := node.Answer{Vote: node.VoteError, Err: errors.New("OOM command not allowed")}
	faults := map[string]nodeFault{
		"restart":      {answer: refused, length: 2 * time.Second},
		"loading":      {answer: loading, length: 2 * time.Second},
		"briefly full": {answer: full, setsOnly: true, length: time.Minute},
		"stays down":   {answer: refused, length: hour, alert: "RedlockNoSpareNode"},
		"stays full":   {answer: full, setsOnly: true, length: hour, alert: "RedlockNoSpareNode"},
	}

	for role, process := range map[string]quietProcess{"leader": leader, "standby": standby, "rare job": rareJob} {
		for name, fault := range faults {
			t.Run(role+", "+name, func(t *testing.T) {
				t.Parallel()
				var series []string
				synctest.Test(t, func(t *testing.T) { series = recordProcess(t, process, fault, rules) })

				var b strings.Builder
				expect(&b, `group by (alertname) (max_over_time(ALERTS{alertstate="firing"}[1h]))`, hour/2, fault.alert)
				defaultTiming.checkRules(t, rules, series, b.String())
			})
		}
	}
}

// recordProcess returns half an hour of the metrics that the rules name.
func recordProcess(t *testing.T, process quietProcess, fault nodeFault, rules string) []string {
	const start = 100 * time.Second
	nodes := redlocktest.Nodes(3)
	failing := failingNode{Node: nodes[0].Conn(), fault: fault, from: time.Now().Add(start)}
	reg := prometheus.NewRegistry()
	metrics := redlockprom.New(reg, nil)
	client, err := redlock.NewFrom([]node.Node{failing, nodes[1].Conn(), nodes[2].Conn()}, &redlock.Options{Trace: metrics.Trace()})
	require.NoError(t, err)
	defer client.Close()

	require.NoError(t, client.Ping(t.Context()))
	time.AfterFunc(start, func() { process(t, client, nodes) })
	return defaultTiming.scrapeFor(t, "settle", hour/2, rules, reg)
}
