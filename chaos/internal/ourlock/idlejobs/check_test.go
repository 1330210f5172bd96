package idlejobs_test

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/quorumlock/redlock/chaos/internal/ourlock/idlejobs"
)

// good returns a history without violations.
func good() *idlejobs.History {
	call := func(server int, outcome idlejobs.Outcome) idlejobs.Call {
		return idlejobs.Call{Group: "g", Job: "1", Server: server, Op: "job", From: 10 * time.Second, To: 11 * time.Second, Outcome: outcome}
	}
	return &idlejobs.History{
		Servers: 3, Nodes: 3,
		Calls:   []idlejobs.Call{call(1, idlejobs.Held), call(2, idlejobs.Ran), call(3, idlejobs.Held)},
		Outages: []idlejobs.Outage{{Group: "g", Node: 1, From: 9 * time.Second, To: 10500 * time.Millisecond}},
	}
}

func TestCheckFindsWhatIsWrong(t *testing.T) {
	assert.Empty(t, idlejobs.Check(good()))
	for name, c := range map[string]struct {
		spoil func(h *idlejobs.History)
		wrong string
	}{
		"twice":           {func(h *idlejobs.History) { h.Calls[0].Outcome = idlejobs.Ran }, "ran 2 times"},
		"never":           {func(h *idlejobs.History) { h.Calls[1].Outcome = idlejobs.Held }, "ran 0 times"},
		"no quorum":       {func(h *idlejobs.History) { h.Calls[0].Outcome = idlejobs.NoQuorum }, "server 1: job failed"},
		"another failure": {func(h *idlejobs.History) { h.Calls[2].Outcome = idlejobs.Failed }, "server 3: job failed"},
		"a call too many": {func(h *idlejobs.History) { h.Calls = append(h.Calls, h.Calls[0]) }, "4 calls from 3 servers"},
		"a failed extend": {func(h *idlejobs.History) {
			h.Calls = append(h.Calls, idlejobs.Call{Group: "g", Job: "long", Op: "extend", Outcome: idlejobs.NoQuorum})
		}, "extend failed"},
		"a failed release": {func(h *idlejobs.History) {
			h.Calls = append(h.Calls, idlejobs.Call{Group: "g", Job: "long", Op: "release", Outcome: idlejobs.Failed})
		}, "release failed"},
		"an outage elsewhere": {func(h *idlejobs.History) {
			h.Calls[0].Outcome = idlejobs.NoQuorum
			h.Outages = append(h.Outages, idlejobs.Outage{Group: "other", Node: 2, From: 9 * time.Second})
		}, "server 1: job failed"},
		"an outage before": {func(h *idlejobs.History) {
			h.Calls[0].Outcome = idlejobs.NoQuorum
			h.Outages = append(h.Outages, idlejobs.Outage{Group: "g", Node: 2, From: time.Second, To: 9 * time.Second})
		}, "server 1: job failed"},
	} {
		h := good()
		c.spoil(h)
		wrong := idlejobs.Check(h)
		if assert.NotEmpty(t, wrong, name) {
			assert.Contains(t, wrong[0], c.wrong, name)
		}
	}
}

func TestCallsMayFailWhileAMajorityIsDown(t *testing.T) {
	h := good()
	h.Calls[0].Outcome, h.Calls[1].Outcome = idlejobs.NoQuorum, idlejobs.NoQuorum
	for _, to := range []time.Duration{0, 10 * time.Second, time.Minute} {
		h.Outages = append(h.Outages[:1], idlejobs.Outage{Group: "g", Node: 2, From: 10 * time.Second, To: to})
		assert.Empty(t, idlejobs.Check(h), to)
	}
}

func TestFloorsListsUnmetMinimumCounts(t *testing.T) {
	h := good()
	assert.Contains(t, idlejobs.Floors(h, 2), "too few jobs (1, need 2)")
	h.Closed, h.Forgotten, h.Restarts, h.Blackouts, h.Short = 20, 20, 2, 1, 1
	missing := idlejobs.Floors(h, 40)
	assert.Contains(t, missing, "too few extensions after an idle period (0, need 2)")
	assert.NotContains(t, strings.Join(missing, "\n"), "restarts while idle")
	for _, spoil := range []func(){
		func() { h.Closed-- }, func() { h.Forgotten-- }, func() { h.Restarts-- }, func() { h.Blackouts-- }, func() { h.Short-- },
	} {
		before := len(idlejobs.Floors(h, 40))
		spoil()
		assert.Len(t, idlejobs.Floors(h, 40), before+1)
	}
}
