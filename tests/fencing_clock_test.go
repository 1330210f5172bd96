package tests

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/clock"
	"github.com/quorumlock/redlock/redlocktest"
)

// The wall clock keeps fencing tokens increasing even if all nodes lose their counters.
func TestFencesGrowWithTheClockWhereAllCountersAreLost(t *testing.T) {
	withFencing(t, 3, redlock.Options{}, func(t *testing.T, client *redlock.Client, nodes []*redlocktest.Node) {
		last := int64(0)
		for range 100 {
			other := redlocktest.NewClient(t, nodes, &redlock.Options{Fencing: true})
			lock := job(t, other)
			require.Greater(t, lock.Fence(), last)
			last = lock.Fence()
			for _, n := range nodes {
				n.Forget()
			}
			time.Sleep(time.Microsecond)
		}
	})
}

// Another client may have held the lock and written to the store during the wait, so the token must
// not be based on the time when the wait began.
func TestAWaitersFenceUsesTheTimeOfTheGrant(t *testing.T) {
	withFencing(t, 3, redlock.Options{}, func(t *testing.T, client *redlock.Client, nodes []*redlocktest.Node) {
		job(t, client)
		var forgotten time.Time
		time.AfterFunc(10*time.Second, func() {
			forgotten = time.Now()
			for _, n := range nodes {
				n.Forget()
			}
		})
		other := redlocktest.NewClient(t, nodes, &redlock.Options{Fencing: true})
		lock, err := other.Acquire(t.Context(), "job", time.Minute)
		require.NoError(t, err)
		require.GreaterOrEqual(t, lock.Fence(), forgotten.UnixMicro())
	})
}

// If the wall clock is set back, even to before 1970, the client continues from its last fencing
// token.
func TestAClientsOwnClockThatIsSetBackDoesNoHarm(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, nodes := clock.NewSkewed(nil), redlocktest.Nodes(1)
		client := redlocktest.NewClient(t, nodes, &redlock.Options{Fencing: true, Clock: c})
		last := int64(0)
		for _, step := range []time.Duration{0, -time.Hour, -50 * 365 * 24 * time.Hour, 0} {
			c.StepWall(step)
			lock := job(t, client)
			require.Greater(t, lock.Fence(), last, "after %v", step)
			last = lock.Fence()
			require.NoError(t, lock.Release(t.Context()))
			nodes[0].Forget()
		}
		unset := redlocktest.NewClient(t, nodes, &redlock.Options{Fencing: true, Clock: c})
		require.EqualValues(t, 1, job(t, unset).Fence())
	})
}

// A fencing token from such a clock would force all other clients to continue from that far-future
// value.
func TestAClockThatIsCenturiesAheadUsesUpNoFences(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clock.NewSkewed(nil)
		c.StepWall(250 * 365 * 24 * time.Hour)
		client := redlocktest.NewClient(t, redlocktest.Nodes(3), &redlock.Options{Fencing: true, Clock: c})
		require.EqualValues(t, 1, job(t, client).Fence())
	})
}
