package stall

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestAResponsiveProcessHasNoStall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := Start()
		defer m.Stop()
		time.Sleep(time.Second)
		require.Zero(t, m.Take())
	})
}

func TestAStallIsReportedOnceEvenBeforeThePollerRuns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := &Meter{last: time.Now()}
		time.Sleep(time.Second)
		require.Equal(t, time.Second-poll, m.Take())
		require.Zero(t, m.Take())
	})
}

func TestTotalIgnoresShortDelaysAndIsNotResetByTake(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := &Meter{last: time.Now()}
		for _, late := range []time.Duration{minStall - 1, minStall, time.Second} {
			time.Sleep(poll + late)
			require.Equal(t, late, m.Take())
		}
		require.Equal(t, minStall+time.Second, m.Total())
	})
}
