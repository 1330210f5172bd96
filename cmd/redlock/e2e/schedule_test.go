package e2e_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestOnlyABackfillRunsAJobBeforeSince(t *testing.T) {
	d := startDaily(t)
	since := "-since " + d.id(1)
	assert.Empty(t, d.once(0, since+" job echo runs"))
	assert.Equal(t, "runs\n", d.once(0, since+" -for "+d.id(0)+" job echo runs"))
}

func TestSinceAppliesToAJobInsideABackfill(t *testing.T) {
	d := startDaily(t)
	for since, want := range map[string]string{d.id(0): "", d.id(-1): d.id(-1) + "\n"} {
		inner := strings.Fields("once " + d.schedule() + " -since " + since + " inner" + since + " printenv REDLOCK_PERIOD")
		outer := d.run(0, "once "+d.schedule()+" -for previous outer"+since, append(role(t, "redlock", ""), inner...)...)
		assert.Equal(t, want, outer.output())
	}
}
