package e2e_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestAKilledJobWithOneAttemptStartsAgainOnlyAfterUnlock(t *testing.T) {
	d := startDaily(t)
	d.crash("-max-attempts 1 -owner web-1", "job")
	assert.Empty(t, d.once(65, "-max-attempts 1 -owner web-2 job echo runs"))
	p := d.assertStates(1, "failed")[0]
	assert.Equal(t, "web-1", p.Owner)
	assert.True(t, p.RecordedFailure)

	require.Zero(t, d.suggestedUnlock().run())
	assert.Equal(t, "runs\n", d.once(0, "-max-attempts 1 job echo runs"))
	d.assertStates(0, "done")
}

func TestUnlockResetsTheLimitAfterACrashThatLeftNoRecord(t *testing.T) {
	d := startDaily(t)
	d.crash("-max-attempts 1", "job")
	require.Zero(t, d.masters.holds(t, "job#done:"+d.id(0)))
	unlock, repeated := d.suggestedUnlock(), d.suggestedUnlock()
	require.Zero(t, unlock.run())

	d.crash("-max-attempts 1", "job")
	assert.Zero(t, repeated.run(), "that attempt is gone")
	assert.Empty(t, d.once(65, "-max-attempts 1 job echo runs"), "the later attempt still counts")
}

func TestUnlockDoesNotResetTheLimitOfARunningJob(t *testing.T) {
	d := startDaily(t)
	d.startJob("-max-attempts 1", "job")
	assert.Equal(t, 75, d.suggestedUnlock().run())
	assert.Equal(t, 1, d.assertStates(0, "running")[0].Attempts)
}

func TestUnlockGrantsTheWholeLimitAgain(t *testing.T) {
	d := startDaily(t)
	exhaust := func() {
		for _, want := range []int{1, 1, 65} {
			d.once(want, "-max-attempts 2 job false")
		}
	}
	exhaust()
	require.Zero(t, d.suggestedUnlock().run())
	exhaust()
}

func TestUnlockHasNothingToResetBelowTheLimit(t *testing.T) {
	d := startDaily(t)
	d.once(1, "-max-attempts 3 job false")
	assert.NotContains(t, d.run(0, "unlock job#done:"+d.id(0)).errors(), "-token")
}

func TestUnlockOfAnAttemptLeadsToTheFailureRecord(t *testing.T) {
	d := startDaily(t)
	d.once(1, "-max-attempts 1 job false")
	reset := d.printedCommand(d.run(64, "unlock job#try:"+d.id(0)).errors(), "-yes", "-reason", "a test")
	require.Zero(t, reset.run())
	require.Contains(t, reset.errors(), "another record")
	require.Zero(t, d.printedCommand(reset.errors(), "-yes", "-reason", "a test").run())
	assert.Equal(t, "runs\n", d.once(0, "-max-attempts 1 job echo runs"))
}

func TestOnlyALimitNeedsPermissionToStoreAttempts(t *testing.T) {
	d := startDaily(t)
	d.masters.do(t, "ACL SETUSER default resetkeys ~job ~job#done*")
	assert.Empty(t, d.once(77, "-max-attempts 1 job echo runs"))
	assert.Equal(t, "runs\n", d.once(0, "job echo runs"))
	assert.Empty(t, d.once(0, "job echo runs"))
}
