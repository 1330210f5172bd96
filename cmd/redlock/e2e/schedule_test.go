package e2e_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

func TestAJobIsHealthyAndDoesNotRunBeforeSince(t *testing.T) {
	d := startDaily(t)
	since := "-since " + d.id(1)
	assert.Empty(t, d.once(0, since+" job echo runs"))
	assert.Contains(t, d.run(0, "status").output(), "first due")
	assert.Equal(t, "runs\n", d.once(0, since+" -for "+d.id(0)+" job echo runs"))
}

func TestASinceThatMovesEveryDayMakesTheJobMissItsPeriods(t *testing.T) {
	d := startDaily(t)
	d.once(0, "-since "+d.id(1)+" job false")
	d.masters.do(t, "RENAME job#try:"+d.id(1)+" job#try:"+d.id(-1)) // simulate that the first call happened two days ago
	d.once(0, "-since "+d.id(1)+" job false")
	d.assertStates(1, "job", "missed")
}

func TestSinceAppliesToAJobInsideABackfill(t *testing.T) {
	d := startDaily(t)
	for since, want := range map[string]string{d.id(0): "", d.id(-1): d.id(-1) + "\n"} {
		inner := strings.Fields("once " + d.schedule() + " -since " + since + " inner" + since + " printenv REDLOCK_PERIOD")
		outer := d.run(0, "once "+d.schedule()+" -for previous outer"+since, append(role(t, "redlock", ""), inner...)...)
		assert.Equal(t, want, outer.output())
	}
}

func TestStatusFollowsAChangeToALongerPeriod(t *testing.T) {
	d := startDaily(t)
	// The 6-hour period began 3 to 4 hours ago. Its ID is a timestamp, like an hourly period's ID.
	longer := fmt.Sprintf("once -period 6h -offset %dh ", (d.began.Hour()+3)%6)
	for job, hoursAgo := range map[string][]time.Duration{"new": {1}, "old": {8, 1}} {
		for _, n := range hoursAgo {
			d.run(0, "once -period hour -for", d.began.Add(-n*time.Hour).Format(time.RFC3339), job, "true")
		}
		d.run(1, longer+job+" false")
		d.assertStates(1, job, "failed")
	}
}

func TestFlagsOverrideTheStoredScheduleOfANamedJob(t *testing.T) {
	d := startDaily(t)
	d.once(0, "job true")
	d.run(1, "once -period hour -skew 0s job false")
	jobs, _ := d.status(0, d.schedule()+" job")
	assert.Equal(t, "done", jobs["job"].states())
}

func TestSkipCanCorrectAScheduleThatOnlyASkipHasStored(t *testing.T) {
	d := startDaily(t)
	d.run(0, "skip -reason mistake -for next -period hour job")
	d.run(0, "skip -reason migration -for "+d.id(0)+" "+d.schedule()+" job")
	assert.Empty(t, d.once(0, "job echo runs"))
	d.assertStates(0, "job", "skipped")
}

func TestAnEarlierSkipDoesNotLetFlagsContradictTheSchedule(t *testing.T) {
	d := startDaily(t)
	d.once(0, "job true")
	d.run(0, "skip -reason migration -for next job")
	d.run(64, "skip -reason mistake -for next -period hour job")
	d.assertStates(0, "job", "skipped done")
}
