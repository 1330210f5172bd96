package plancheck_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/check"
	"github.com/quorumlock/redlock/chaos/internal/engine/check/story"
	"github.com/quorumlock/redlock/chaos/internal/ourlock/plancheck"
)

const tick = 100 * time.Millisecond

// A generator produces small random histories, in which any event may occur at any time.
type generator struct {
	*rand.Rand
	h        *history.History
	now      time.Duration
	calls    []history.Event // Begin events
	tokens   []history.Event // the first Holds event of each token
	versions map[string]int
	calm     bool
}

func (r *generator) one(of ...string) string      { return of[r.IntN(len(of))] }
func (r *generator) chance(percent int) bool      { return r.IntN(100) < percent }
func (r *generator) ticks(most int) time.Duration { return time.Duration(r.IntN(most+1)) * tick }

// random returns a random history. The same seed always gives the same history.
func random(seed uint64) *history.History {
	r := &generator{Rand: rand.New(rand.NewPCG(seed, 1)), versions: map[string]int{}}
	r.h = &history.History{Header: history.Header{
		Format: history.Format, Class: history.Class(r.one(string(history.InModel), string(history.Slack), string(history.OutOfModel))), Clients: 3, Nodes: 3, Quorum: 2,
		Drift: float64(r.IntN(2)) / 5, MaxTTL: tick * 5, Bound: r.ticks(4), Timeout: r.ticks(2), Clean: r.ticks(2) + time.Second,
		Exact: true, Watched: r.chance(50), Reliable: r.chance(60),
		Quick: r.chance(60), Margin: r.ticks(1), Connect: r.ticks(4), RetryMax: r.ticks(1),
	}}
	pace, many := r.IntN(4), 5+r.IntN(35)
	faulty := r.chance(50)
	for len(r.h.Events) < many {
		if r.chance(50) {
			r.now += r.ticks(1 + pace)
		}
		if r.chance(3) {
			r.now += r.ticks(30)
		}
		if e, ok := r.event(faulty); ok {
			e.At = r.now
			r.h.Events = append(r.h.Events, e)
		}
	}
	return r.h
}

func (r *generator) event(faulty bool) (e history.Event, ok bool) {
	e.Client, e.Node, e.Name = 1+r.IntN(3), 1+r.IntN(3), r.one("job", "job", "job", "else")
	switch kind := r.IntN(100); {
	case r.calm && kind < 40:
		e.Kind, e.Token, e.Client, e.Until = history.Found, r.one("token-1", "token-2", "token-3"), 0, r.now+r.ticks(5)
		if r.chance(5) {
			e.Until = 0
		}
	case kind < 25:
		e = history.Event{Kind: history.Begin, Client: e.Client, Name: e.Name, Call: len(r.calls) + 1, TTL: r.ticks(5), Try: r.chance(80)}
		if r.chance(30) {
			e.Until = r.now + r.ticks(3)
		}
		r.calls = append(r.calls, e)
	case kind < 40 && len(r.calls) > 0:
		c := r.calls[r.recent(len(r.calls))]
		e = history.Event{Kind: history.Holds, Client: c.Client, Name: c.Name, Call: c.Call, Token: fmt.Sprint("token-", c.Call), Until: r.now + r.ticks(6)}
		r.tokens = append(r.tokens, e)
	case kind < 55 && len(r.calls) > 0:
		c := r.calls[r.recent(len(r.calls))]
		e = history.Event{Kind: history.Failed, Client: c.Client, Name: c.Name, Call: c.Call, Class: r.one(history.IsHeld, history.IsHeld, history.NoQuorum, history.Context)}
		if unconfirmed := e.Class == history.NoQuorum && e.Call%3 == 0; e.Class == history.IsHeld || unconfirmed {
			e.Holder = r.one("client-1", "client-2", "client-3", "client-1", "client-2", "client-3", "client-9", "")
		}
		if e.Call%4 == 0 {
			e.Text = []string{history.OutOfTime, history.NoEvidence, history.KnownOutage}[len(r.calls)%3]
		}
	case kind < 70 && len(r.tokens) > 0:
		h := r.tokens[r.recent(len(r.tokens))]
		e = history.Event{Client: h.Client, Name: h.Name, Token: h.Token}
		e.Kind = history.Kind(r.one(string(history.Release), string(history.Released), string(history.Lost), string(history.Holds)))
		if e.Kind == history.Holds {
			e.Until = max(r.now+r.ticks(8)-2*tick, 0)
		}
		if e.Kind == history.Released && r.chance(60) {
			e.Called, e.Class = max(r.now-r.ticks(4), 1), r.one(history.OK, history.OK, history.IsLost, history.NoQuorum)
		}
		if r.chance(25) {
			e.Kind, e.Until, e.Looked = history.Read, 0, max(r.now-r.ticks(2), 1)
		} else if r.chance(15) {
			e.Kind, e.Until, e.Called, e.Class = history.Extended, 0, max(r.now-r.ticks(4), 1), r.one(history.OK, history.OK, history.NoQuorum)
		}
	case kind < 72:
		e = history.Event{Kind: history.Crash, Client: e.Client}
	case kind < 84 && len(r.tokens) > 0:
		h := r.tokens[r.recent(len(r.tokens))]
		r.versions[h.Name]++
		e = history.Event{Kind: history.Write, Client: h.Client, Name: h.Name, Token: h.Token, Version: r.versions[h.Name], Until: r.now + r.ticks(5) - tick}
		e.Until = max(e.Until, 0)
		e.Based = e.Version - 1
		if r.chance(50) {
			e.Based = r.IntN(e.Version)
		}
	case kind < 92 && len(r.calls) > 0:
		token := fmt.Sprint("token-", r.recent(len(r.calls))+1)
		e.Kind, e.Token, e.Until = history.Kept, token, r.now+r.ticks(5)
		switch {
		case r.chance(3):
			e.Until = 0
		case r.chance(30):
			e.Client = 0
		}
		if r.chance(40) {
			e.Kind, e.By, e.Client, e.Until = history.Deleted, token, 0, 0
			if r.chance(5) {
				e.By = "another"
			}
		}
	case kind < 98 && faulty:
		e = history.Event{Kind: history.Fault, Fault: r.one("kill", "crash-client"), Node: r.IntN(3), Client: r.IntN(3)}
		if e.Fault == "crash-client" {
			e.Node, e.Client = 0, max(e.Client, 1)
		}
		if r.chance(60) {
			e.Kind = history.Kind(r.one(string(history.Heal), string(history.Heal), string(history.Seen)))
		}
	case kind == 98 && r.chance(50):
		e = history.Event{Kind: history.Healed}
	case kind == 99:
		r.calm = true
		e = history.Event{Kind: history.Calm}
	default:
		return e, false
	}
	return e, true
}

// recent returns a random index below n, usually one of the last three.
func (r *generator) recent(n int) int {
	if r.chance(75) {
		return n - 1 - r.IntN(min(n, 3))
	}
	return r.IntN(n)
}

// listed formats findings in the same way as the reference implementations.
func listed(f check.Findings) (all []string) {
	for _, one := range f.List {
		all = append(all, found(one.Name, one.From, one.To))
	}
	return all
}

// The test uses random histories, and requires that each check sees enough histories both with and
// without findings.
func TestChecksAgreeWithTheReferenceImplementations(t *testing.T) {
	count := uint64(6000)
	if testing.Short() {
		count = 2000
	}
	good, bad := map[string]int{}, map[string]int{}
	for seed := range count {
		h := random(seed)
		want := reference{h}
		agree := func(check string, fast, slow []string) {
			slices.Sort(fast)
			slices.Sort(slow)
			if !slices.Equal(fast, slow) {
				require.Equal(t, slow, fast, "%s of seed %d:\n%s", check, seed, story.Format(h))
			}
			if len(slow) > 0 {
				bad[check]++
			} else {
				good[check]++
			}
		}
		number := func(check string, fast, slow int) {
			if fast != slow {
				require.Equal(t, slow, fast, "%s of seed %d:\n%s", check, seed, story.Format(h))
			}
		}

		overlaps := want.overlaps()
		agree("overlap", listed(check.NewIndex(h).Overlaps()), overlaps)
		_, revivals := want.holdIntervals()
		number("revivals", plancheck.NewChecker(h).RevivedLocks().Count, revivals)

		lostUpdates, lost, stale := want.store()
		damage := check.NewIndex(h).Store()
		agree("store", listed(damage.Violations), lostUpdates)
		number("lost updates", damage.Lost, lost)
		number("stale writes", damage.Stale, stale)

		agree("liveness", listed(plancheck.NewChecker(h).Liveness().Stuck), want.stuck(tick))
		skips, groups := want.skips()
		agree("skip", listed(plancheck.NewChecker(h).Skip().Wrong), append(skips, groups...))
		if len(groups) > 0 {
			bad["together"]++
		} else if plancheck.NewChecker(h).Skip().Groups > 0 {
			good["together"]++
		}

		orphans, foreign, withoutTTL := want.hygiene()
		leaked := plancheck.NewChecker(h).Hygiene()
		agree("orphans", listed(leaked.Orphans), orphans)
		number("foreign keys deleted", leaked.Foreign.Count, len(foreign))
		number("keys without TTL", leaked.WithoutTTL.Count, len(withoutTTL))

		agree("look", listed(plancheck.NewChecker(h).Looks()), want.looks())
		agree("false result", listed(plancheck.NewChecker(h).FalseResults()), want.falseResults())
		agree("outage", listed(plancheck.NewChecker(h).Outages()), want.outages())
		agree("duration", listed(plancheck.NewChecker(h).Durations()), want.durations())

		report := plancheck.Judge(h, history.Floors{})
		number("contended attempts", report.Stats.Contended, want.contended())
	}
	for name, n := range bad {
		t.Logf("%s: %d good histories, %d bad ones", name, good[name], n)
	}
	for _, name := range []string{"overlap", "store", "liveness", "skip", "together", "orphans", "look", "false result", "outage", "duration"} {
		require.Greater(t, good[name], int(count/500), name)
		require.Greater(t, bad[name], int(count/500), name)
	}
}

func ifElse(condition bool, yes, no int) int {
	if condition {
		return yes
	}
	return no
}
