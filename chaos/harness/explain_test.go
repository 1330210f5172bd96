package harness_test

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/driver"
	"github.com/quorumlock/redlock/chaos/harness"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
	"github.com/quorumlock/redlock/chaos/internal/engine/report"
)

func TestTheExplanationSaysWhatTheHistoryShows(t *testing.T) {
	brief, long := plan.Span{Min: 5 * ms, Max: 10 * ms}, plan.Span{Min: 150 * ms, Max: 150 * ms}
	for _, test := range []struct {
		name  string
		flaws flaws
		hold  plan.Span
		fault []harness.Fault
		want  string
	}{
		{"no NX", flaws{noNX: true}, brief, nil, `^client-\d acquired the lock .* after client-\d's Acquire had succeeded, although the TTL is 100 ms\. No fault was active\.$`},
		{"an unconditional delete", flaws{deletesAnyKey: true}, brief, nil, `^client-1 called Release after its own lock had ended, while client-2 held the lock\. During that Release, client-1 sent DEL\.`},
		{"overstated validity", flaws{claimsTooMuch: 10 * ms}, brief, nil, `^client-2 acquired the lock after client-1's keys had expired\. After its Extend, client-1 claimed a validity of 108 ms, which is 8 ms too long`},
		{"an extension that sends nothing", flaws{extendsLocally: true}, long, nil, `'s Extend had succeeded, .* sent no command\.`},
		{"an extension of any key", flaws{extendsAnyKey: true}, brief, nil, `^client-1's Extend succeeded after its lock had expired, while client-2 held the lock\. During that Extend, client-1 sent script \d \(EXISTS, SET\)\.`},
		{"a failed extension that releases", flaws{failedExtendDeletes: true}, long, nil, `Extend failed, .* still reported it as valid\. During that Extend, client-\d sent script \d \(GET, DEL\)\.`},
		{"a slow extension that releases", flaws{failedExtendDeletes: true, slowExtend: 40 * ms}, long, nil, `acquired the lock during client-\d's Extend\. .* \(GET, DEL\)`},
		{"a failed extension that revives a lock", flaws{failedExtends: 1, failedExtendRenews: true}, brief, nil, `^client-1's Extend failed, but its library then claimed a new validity`},
		{"repeated fencing tokens", flaws{constantFences: true}, brief, nil, `fencing token 7`},
		{"a paused holder", flaws{}, plan.Span{Min: 40 * ms, Max: 60 * ms}, []harness.Fault{{Name: "pause-client", At: 50 * ms, For: 300 * ms}}, `overwrote unread .* Its lock had expired .* Faults at the time: pause-client on client-\d\.$`},
	} {
		t.Run(test.name, func(t *testing.T) {
			s := short(test.fault...)
			s.Hold, test.flaws.latency = test.hold, time.Microsecond
			e := simulate(t, harness.Config{Scenario: s, Driver: test.flaws.driver}).Summary.Explanation
			require.NotNil(t, e)
			assert.Regexp(t, test.want, e.Text)
			assert.True(t, slices.IsSortedFunc(e.Steps, func(a, b report.Step) int { return cmp.Compare(a.AtMS, b.AtMS) }))
			assert.Less(t, len(e.Steps), 70)
		})
	}
}

func TestTheExplanationListsCommandsAndRepliesBetweenTheCalls(t *testing.T) {
	s, folder := short(), t.TempDir()
	s.Hold = plan.Span{Min: 5 * ms, Max: 10 * ms}
	r := simulate(t, harness.Config{Scenario: s, Driver: flaws{deletesAnyKey: true, latency: time.Microsecond}.driver, Report: folder})
	var rows strings.Builder
	for _, step := range r.Summary.Explanation.Steps {
		if step.Client != 2 {
			rows.WriteString(step.Text + " " + strings.Join(step.Replies, ",") + "\n")
		}
	}
	assert.Regexp(t, `Release begins \nDEL job-1 1,1,1\nRelease succeeds \nAcquire begins \nSET job-1 \w+ NX PX 100 OK,OK,OK\nAcquire succeeds; .*\ntwo holders`, rows.String())
	page, err := os.ReadFile(filepath.Join(folder, report.IndexFile))
	require.NoError(t, err)
	assert.Contains(t, string(page), "<td>DEL job-1</td><td>1</td><td>1</td><td>1</td>")
	assert.Equal(t, 1, strings.Count(string(page), `class="command cited"`))
	assert.Equal(t, "FAIL", r.Summary.Result)
}

func TestAReportDoesNotBlameAFaultOnAnUnusedNode(t *testing.T) {
	folder := t.TempDir()
	r := simulate(t, harness.Config{Scenario: short(harness.Fault{Name: "kill", Nodes: "3", For: 300 * time.Millisecond}), Driver: flaws{nodes: 1, noNX: true}.driver, Report: folder})
	assert.Contains(t, r.Summary.Explanation.Text, "No fault was active")
	page, err := os.ReadFile(filepath.Join(folder, report.IndexFile))
	require.NoError(t, err)
	assert.NotContains(t, string(page), "Preceding fault")
}

func TestARunWithoutAViolationHasNoExplanation(t *testing.T) {
	r := simulate(t, harness.Config{Scenario: short(), Driver: flaws{}.driver})
	assert.Nil(t, r.Summary.Explanation)
	assert.Equal(t, "PASS", r.Summary.Result)
}

func TestThePageOfAPassDescribesTheScenario(t *testing.T) {
	s, folder := short(), t.TempDir()
	s.Description = "Nothing <fails>."
	r := simulate(t, harness.Config{Scenario: s, Driver: flaws{}.driver, Report: folder})
	require.Equal(t, harness.Pass, r.Verdict)

	page, err := os.ReadFile(filepath.Join(folder, report.IndexFile))
	require.NoError(t, err)
	assert.Contains(t, string(page), "Nothing &lt;fails&gt;.")
}

func TestAFailedRecoveryNamesTheLeftoverKeysAndNotTheTimeouts(t *testing.T) {
	s := short(harness.Fault{Name: "crash-client", At: 300 * ms})
	r := simulate(t, harness.Config{Scenario: s, Driver: flaws{noExpiry: true}.driver})
	require.NotNil(t, r.Summary.Explanation)

	text := r.Summary.Explanation.Text
	assert.Regexp(t, `^Nobody got the lock within 300 ms after the scenario's end\. Earlier faults: crash-client on client-\d\.`, text)
	assert.Contains(t, text, `The key "job-1" stayed on nodes 1-3, and has no TTL`)
	assert.Contains(t, text, "reported the lock as held")
	assert.NotContains(t, text, "timeouts")
}

// An unloadedLocker runs its delete script by its digest, and loads the script only once.
type unloadedLocker struct {
	*flawedLocker
	loaded sync.Once
}

const unloadedScript = `if redis.call("GET", KEYS[1]) == ARGV[1] then redis.call("DEL", KEYS[1]) end return 0`

func (l *unloadedLocker) TryAcquire(ctx context.Context, name string, ttl time.Duration) (driver.Lock, error) {
	l.loaded.Do(func() { l.sendToAll(ctx, "SCRIPT", "LOAD", unloadedScript) })
	token := rand.Text()
	won := l.sendToAll(ctx, "SET", name, token, "NX", "PX", "60000") >= l.quorum
	lock := unloadedLock{flawedLock: &flawedLock{flawedLocker: l.flawedLocker, name: name, token: token, until: time.Now().Add(ttl)}}
	if !won {
		return nil, errors.Join(driver.ErrHeld, lock.Release(ctx))
	}
	return lock, nil
}

type unloadedLock struct{ *flawedLock }

func (l unloadedLock) Extend(context.Context, time.Duration) error { return errors.ErrUnsupported }

func (l unloadedLock) Release(ctx context.Context) error {
	l.sendToAll(ctx, "EVALSHA", redis.NewScript(unloadedScript).Hash(), "1", l.name, l.token)
	return nil
}

func TestAFailedRecoveryQuotesTheErrorThatTheLibraryHid(t *testing.T) {
	unloaded := func(ctx context.Context, nodes []driver.Node) (driver.Locker, error) {
		l, err := flaws{latency: ms}.driver(ctx, nodes)
		return &unloadedLocker{flawedLocker: l.(*flawedLocker)}, err
	}
	r := simulate(t, harness.Config{Scenario: short(harness.Fault{Name: "no-script", At: 200 * ms, Nodes: "all"}), Driver: unloaded})
	require.Contains(t, r.Reason, "recovery: ")

	text := r.Summary.Explanation.Text
	assert.Contains(t, text, "Earlier faults: no-script on nodes 1-3.")
	assert.Regexp(t, `The key "job-1" stayed on nodes 1-3, .* and node 1 replied "NOSCRIPT`, text)
	assert.Regexp(t, `The nodes answered \d+ commands with the error "NOSCRIPT`, text)
	assert.Len(t, r.Checks, 6, "the client did send its delete, so no rule is named")
}

func TestAFailedRecoverySaysThatAKeyOutlastsTheTTL(t *testing.T) {
	minute := func(ctx context.Context, nodes []driver.Node) (driver.Locker, error) {
		l, err := flaws{latency: ms}.driver(ctx, nodes)
		return fixedTTLLocker{l}, err
	}
	r := simulate(t, harness.Config{Scenario: short(harness.Fault{Name: "crash-client"}), Driver: minute})
	assert.Contains(t, r.Summary.Explanation.Text, "The key outlasts the scenario's TTL of 100 ms, which the lock must use.")
}

// A recordingLocker stores its holder in a second key, which has no TTL.
type recordingLocker struct{ *flawedLocker }

func (l recordingLocker) TryAcquire(ctx context.Context, name string, _ time.Duration) (driver.Lock, error) {
	lock, err := l.flawedLocker.TryAcquire(ctx, name, time.Minute)
	if err == nil {
		l.sendToAll(ctx, "SET", name+":holder", "me")
	}
	return lock, err
}

func TestAKeyThatIsNotTheLockIsNoLeftover(t *testing.T) {
	recording := func(ctx context.Context, nodes []driver.Node) (driver.Locker, error) {
		l, err := flaws{latency: ms}.driver(ctx, nodes)
		return recordingLocker{l.(*flawedLocker)}, err
	}
	r := simulate(t, harness.Config{Scenario: short(harness.Fault{Name: "crash-client"}), Driver: recording})
	assert.Contains(t, r.Summary.Explanation.Text, `The key "job-1" stayed`)
	assert.NotContains(t, r.Summary.Explanation.Text, "no TTL")
}

// A fixedTTLLocker ignores the TTL that it is given.
type fixedTTLLocker struct{ driver.Locker }

func (l fixedTTLLocker) TryAcquire(ctx context.Context, name string, _ time.Duration) (driver.Lock, error) {
	return l.Locker.TryAcquire(ctx, name, time.Minute)
}

func TestTheExplanationKeepsALongFaultBesideManyShortFaults(t *testing.T) {
	s := short(
		harness.Fault{Name: "slow", By: ms, Nodes: "all"},
		harness.Fault{Name: "duplicate", At: 5 * ms, For: 2 * ms, Every: 4 * ms, Nodes: "all"},
	)
	s.Hold = plan.Span{Min: 150 * ms, Max: 150 * ms}
	e := simulate(t, harness.Config{Scenario: s, Driver: flaws{extendsLocally: true}.driver}).Summary.Explanation
	require.NotNil(t, e)

	assert.Contains(t, e.Text, "Faults at the time: duplicate on nodes 1-3; slow on nodes 1-3.")
	assert.True(t, slices.ContainsFunc(e.Steps, func(s report.Step) bool { return strings.HasPrefix(s.Text, "slow on node 1") }))
}

func TestAnOverstatedValidityIsNotBlamedOnAFailedExtension(t *testing.T) {
	s := short()
	s.Hold = plan.Span{Min: 150 * ms, Max: 150 * ms}
	lock := flaws{claimsTooMuch: 30 * ms, failedExtends: 100, latency: time.Microsecond}
	text := simulate(t, harness.Config{Scenario: s, Driver: lock.driver}).Summary.Explanation.Text

	assert.Regexp(t, `keys had expired\. After its Acquire, client-\d claimed a validity of 128 ms`, text)
	assert.NotContains(t, text, "Extend")
}

func TestAnOverlapFromASmallQuorumCountsTheNodes(t *testing.T) {
	s := short(harness.Fault{Name: "reset", Nodes: "1", Clients: "1"}, harness.Fault{Name: "reset", Nodes: "2,3", Clients: "2"})
	r := simulate(t, harness.Config{Scenario: s, Driver: flaws{quorum: 1, latency: time.Microsecond}.driver})
	assert.Contains(t, r.Summary.Explanation.Text, "client-2's Acquire succeeded, although only 1 of 3 nodes agreed (its requests did not reach nodes 2 and 3)")
}

func TestAFailureWithoutEvidenceNamesNoRule(t *testing.T) {
	for name, config := range map[string]harness.Config{
		"no NX":               {Scenario: shipped(t, "holder-cut-off"), Driver: flaws{noNX: true, latency: time.Microsecond}.driver},
		"a broken assumption": {Scenario: shipped(t, "flush-spaced"), Driver: flaws{nodes: 1, latency: time.Microsecond}.driver},
	} {
		r := simulate(t, config)
		assert.Equal(t, harness.Fail, r.Verdict, name)
		assert.Len(t, r.Checks, 6, name)
	}
}
