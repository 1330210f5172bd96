package e2e_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestALongPeriodNeedsAZoneUnlessTheHostAndTheCrontabAreInUTC(t *testing.T) {
	masters := start(t)
	for _, c := range []struct {
		env, flags string
		offers     string // the zone that the error offers, or "" if the job runs
	}{
		{env: "TZ=America/Los_Angeles", flags: "-period day", offers: "America/Los_Angeles"},
		{env: "TZ=Asia/Tokyo", flags: "-period 61m", offers: "Asia/Tokyo"},
		{env: "TZ=Asia/Tokyo", flags: "-period month -for previous", offers: "Asia/Tokyo"},
		{env: "TZ=Asia/Tokyo REDLOCK_TZ=", flags: "-period day", offers: "Asia/Tokyo"},
		{env: "TZ=Europe/London", flags: "-period day", offers: "Europe/London"},       // UTC in winter
		{env: "TZ=:Atlantic/Azores", flags: "-period week", offers: "Atlantic/Azores"}, // UTC in summer
		{env: "TZ=JST-9", flags: "-period day", offers: "with an IANA name .*"},
		{env: "TZ=Europe/London", flags: "-period day -offset 2h", offers: "Europe/London"},
		{env: "TZ=Asia/Tokyo REDLOCK_OFFSET=2h", flags: "-period day", offers: "Asia/Tokyo"},
		{env: "CRON_TZ=Europe/London", flags: "-period day", offers: "Europe/London"},
		{env: "CRON_TZ=Europe/London TZ=Asia/Tokyo", flags: "-period day", offers: "Europe/London"},
		{env: "CRON_TZ=UTC TZ=Asia/Tokyo", flags: "-period day", offers: "Asia/Tokyo"},
		{env: "CRON_TZ=JST-9", flags: "-period day", offers: "with an IANA name .*"},

		{env: "TZ=UTC0", flags: "-period day"},
		{env: "TZ=UTC", flags: "-period day"},
		{env: "TZ=Atlantic/Reykjavik", flags: "-period day"},
		{env: "TZ=Asia/Tokyo", flags: "-period hour"},
		{env: "TZ=Asia/Tokyo", flags: "-keep 24h"},
		{env: "TZ=Asia/Tokyo", flags: "-period day -tz UTC"},
		{env: "TZ=Asia/Tokyo REDLOCK_TZ=UTC", flags: "-period day"},
		{env: "TZ=UTC", flags: "-period day -offset 2h"},
		{env: "CRON_TZ=", flags: "-period day"},
		{env: "CRON_TZ=Etc/UTC", flags: "-period day"},
		{env: "CRON_TZ=Europe/London", flags: "-period hour"},
		{env: "CRON_TZ=Europe/London", flags: "-period day -tz UTC"},
		{env: "CRON_TZ=JST-9 REDLOCK_TZ=Asia/Tokyo", flags: "-period day"},
	} {
		job := masters.command(t, strings.Fields("once "+c.flags+" lock false")...)
		job.cmd.Env = append(job.cmd.Env, strings.Fields("REDLOCK_SKEW=0 "+c.env)...)

		status := job.run()

		if c.offers == "" {
			assert.Equal(t, 1, status, "%+v", c)
			continue
		}
		assert.Equal(t, 64, status, "%+v", c)
		assert.Regexp(t, "-tz UTC.*-tz "+c.offers+"\n$", job.errors())
	}
}
