package scenario

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/redlocktest"
)

func TestJobsReportWhetherTheyKeptTheirLocks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		failing := redlocktest.Nodes(1)
		clients := []*redlock.Client{redlocktest.New(t, 1), redlocktest.NewClient(t, failing, nil)}
		jobs, err := runJobs(t.Context(), clients, time.Minute, func() func() {
			failing[0].Down()
			return failing[0].Up
		})
		require.NoError(t, err)
		assert.Equal(t, jobResult{held: time.Minute}, jobs[0])
		assert.ErrorIs(t, jobs[1].err, redlock.ErrLost)
		assert.Less(t, jobs[1].held, busyJobTTL)
	})
}

func TestJobThatNeverStartsIsNotCountedAsALostLock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		clients := []*redlock.Client{redlocktest.NewHeld(t, 1, "other")}
		_, err := runJobs(t.Context(), clients, time.Minute, func() func() { return func() {} })
		assert.Error(t, err)
	})
}
