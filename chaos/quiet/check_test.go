package quiet_test

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/quorumlock/redlock/chaos/quiet"
)

// good returns a history without violations.
func good() *quiet.History {
	call := func(server int, outcome quiet.Outcome) quiet.Call {
		return quiet.Call{Group: "g", Job: "1", Server: server, Op: "job", From: 10 * time.Second, To: 11 * time.Second, Outcome: outcome}
	}
	return &quiet.History{
		Servers: 3, Nodes: 3,
		Calls:   []quiet.Call{call(1, quiet.Held), call(2, quiet.Ran), call(3, quiet.Held)},
		Outages: []quiet.Outage{{Group: "g", Node: 1, From: 9 * time.Second, To: 10500 * time.Millisecond}},
	}
}

func TestCheckFindsWhatIsWrong(t *testing.T) {
	assert.Empty(t, quiet.Check(good()))
	for name, c := range map[string]struct {
		spoil func(h *quiet.History)
		wrong string
	}{
		"twice":           {func(h *quiet.History) { h.Calls[0].Outcome = quiet.Ran }, "ran 2 times"},
		"never":           {func(h *quiet.History) { h.Calls[1].Outcome = quiet.Held }, "ran 0 times"},
		"no quorum":       {func(h *quiet.History) { h.Calls[0].Outcome = quiet.NoQuorum }, "server 1: job failed"},
		"another failure": {func(h *quiet.History) { h.Calls[2].Outcome = quiet.Failed }, "server 3: job failed"},
		"a call too many": {func(h *quiet.History) { h.Calls = append(h.Calls, h.Calls[0]) }, "4 calls from 3 servers"},
		"a failed extend": {func(h *quiet.History) {
			h.Calls = append(h.Calls, quiet.Call{Group: "g", Job: "long", Op: "extend", Outcome: quiet.NoQuorum})
		}, "extend failed"},
		"a failed release": {func(h *quiet.History) {
			h.Calls = append(h.Calls, quiet.Call{Group: "g", Job: "long", Op: "release", Outcome: quiet.Failed})
		}, "release failed"},
		"an outage elsewhere": {func(h *quiet.History) {
			h.Calls[0].Outcome = quiet.NoQuorum
			h.Outages = append(h.Outages, quiet.Outage{Group: "other", Node: 2, From: 9 * time.Second})
		}, "server 1: job failed"},
		"an outage before": {func(h *quiet.History) {
			h.Calls[0].Outcome = quiet.NoQuorum
			h.Outages = append(h.Outages, quiet.Outage{Group: "g", Node: 2, From: time.Second, To: 9 * time.Second})
		}, "server 1: job failed"},
	} {
		h := good()
		c.spoil(h)
		wrong := quiet.Check(h)
		if assert.NotEmpty(t, wrong, name) {
			assert.Contains(t, wrong[0], c.wrong, name)
		}
	}
}

func TestCallsMayFailWhileAMajorityIsDown(t *testing.T) {
	h := good()
	h.Calls[0].Outcome, h.Calls[1].Outcome = quiet.NoQuorum, quiet.NoQuorum
	for _, to := range []time.Duration{0, 10 * time.Second, time.Minute} {
		h.Outages = append(h.Outages[:1], quiet.Outage{Group: "g", Node: 2, From: 10 * time.Second, To: to})
		assert.Empty(t, quiet.Check(h), to)
	}
}

func TestFloorsListsUnmetMinimumCounts(t *testing.T) {
	h := good()
	assert.Contains(t, quiet.Floors(h, 2), "too few jobs (1, need 2)")
	h.Closed, h.Forgotten, h.Restarts, h.Blackouts, h.Short = 20, 20, 2, 1, 1
	missing := quiet.Floors(h, 40)
	assert.Contains(t, missing, "too few extensions after an idle period (0, need 2)")
	assert.NotContains(t, strings.Join(missing, "\n"), "restarts while idle")
	for _, spoil := range []func(){
		func() { h.Closed-- }, func() { h.Forgotten-- }, func() { h.Restarts-- }, func() { h.Blackouts-- }, func() { h.Short-- },
	} {
		before := len(quiet.Floors(h, 40))
		spoil()
		assert.Len(t, quiet.Floors(h, 40), before+1)
	}
}
