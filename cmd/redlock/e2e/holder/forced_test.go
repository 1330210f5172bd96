package holder_test

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
)

const delayStarted = "The lock will be free in"

func TestUnlockOffersAFastPathThatWorks(t *testing.T) {
	f := newFleet(t, 3)
	value := f.crashed(time.Hour)
	said := f.interruptedUnlock(value, "Risk: ")
	assert.Contains(t, said, "two jobs can run concurrently")
	assert.Equal(t, 3, f.count(value))

	offered := regexp.MustCompile(`(?m)^ +(-.*)$`).FindStringSubmatch(said)
	require.NotNil(t, offered, said)
	status, out, _ := f.run(append([]string{"unlock", name, "-token", value, "-yes", "-reason", "a test", "-json"}, strings.Fields(offered[1])...)...)
	assert.Zero(t, status)
	assert.Contains(t, out, `"delay_ms": 1000,`)
	assert.Zero(t, f.count(value))
}

func TestAForcedUnlockShowsAsUnlockingAndBlocksEveryClient(t *testing.T) {
	f := newFleet(t, 3)
	lock, value := f.hold()
	said := f.interruptedUnlock(value, delayStarted, "-even-if-alive")
	assert.Contains(t, said, "-delay 1s", "the default delay is half an hour")
	assert.Equal(t, 3, f.count(value+" (forced unlock) (finished)"), "the stored format")

	_, out, _ := f.run("inspect", name)
	assert.Regexp(t, name+" +unlocking +server-2:4711 +3/3 ", out)
	_, out, _ = f.run("inspect", "-json", name)
	assert.Contains(t, out, `"state": "unlocking"`)
	assert.Contains(t, out, `"holder": "server-2:4711"`)
	status, _, _ := f.run("inspect", "-q", name)
	assert.Equal(t, 75, status)

	_, err := f.open("server-3:9").TryAcquire(t.Context(), name, time.Hour)
	require.ErrorIs(t, err, redlock.ErrHeld)
	require.ErrorIs(t, lock.Extend(t.Context(), time.Hour), redlock.ErrLost)
}

func TestRepeatingAnUnlockShortensItsDelayOnlyOnRequest(t *testing.T) {
	f := newFleet(t, 3)
	for _, useMark := range []bool{false, true} {
		value := f.crashed(time.Hour)
		mark := value + " (forced unlock) (finished)"
		f.interruptedUnlock(value, delayStarted, "-even-if-alive")
		for _, flags := range [][]string{{"-token", value}, {"-token", value, "-even-if-alive"}, {"-token", mark}} {
			status, out, errs := f.run(append([]string{"unlock", name, "-yes", "-reason", "a test", "-json"}, flags...)...)
			assert.Equal(t, 75, status)
			assert.Contains(t, out, `"outcome": "soon_free"`)
			assert.Contains(t, errs, "an earlier unlock removed server-1:812")
			assert.Equal(t, 3, f.count(mark))
		}
		var status int
		if useMark {
			status, _, _ = f.run("unlock", name, "-yes", "-reason", "a test", "-token", mark, "-even-if-alive")
		} else {
			status, _, _ = f.unlock(value)
		}
		assert.Zero(t, status)
		status, _, _ = f.run("inspect", "-q", name)
		assert.Zero(t, status)
	}
}

func TestInspectTellsAFailedJobFromAFinishedOne(t *testing.T) {
	f := newFleet(t, 3)
	const record = "settle#done:2026-12-25"
	for owner, want := range map[string]string{
		"done server-1:812 2026-12-25T02:03:04Z":        "done",
		"done server-1:812 2026-12-25T02:03:04Z failed": "failed",
		"what failed (finished)":                        "done",
	} {
		value := strings.Repeat("a", 40) + "/" + owner
		f.putKey("p:"+record, value, time.Hour)
		_, out, _ := f.run("inspect", record)
		assert.Regexp(t, record+" +"+want+" ", out)
		_, out, _ = f.run("inspect", "-json", record)
		assert.Contains(t, out, `"state": "done"`)
		assert.Equal(t, want == "failed", strings.Contains(out, `"failed": true`), out)

		status, _, _ := f.run("unlock", record, "-token", value, "-yes", "-reason", "a test", "-even-if-alive")
		assert.Zero(t, status)
		status, _, _ = f.run("inspect", "-q", record)
		assert.Zero(t, status)
	}
}

func TestUnlockRejectsWhatCannotBeALock(t *testing.T) {
	f := newFleet(t, 1)
	value := strings.Repeat("a", 40) + "/someone"
	for _, args := range [][]string{
		{"", "-token", value},
		{name + " (waiting)", "-token", value},
		{name, "-token", value + strings.Repeat("x", 256)},
	} {
		status, _, _ := f.run(append([]string{"unlock", "-yes", "-reason", "a test"}, args...)...)
		assert.Equal(t, 64, status)
	}
}
