package doctor_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/quorumlock/redlock/cmd/redlock/internal/app/apptest"
)

func TestUsageErrorsNameTheCauseAndHidePasswords(t *testing.T) {
	for _, c := range []struct{ args, want string }{
		{"-doctor-user hunter2", "USER:PASSWORD"},
		{"-doctor-user doctor hunter2", "USER:PASSWORD"},
		{"-doctor-user doctor: hunter2", "USER:PASSWORD"},
		{"-prefix -doctor-user doctor:hunter2", `"doctor:***"`},
		{"redis://locks:hunter2@a:6379", `"redis://***@a:6379"`},
		{"\x1b[2J", `"\x1b[2J"`},
		{"-ttl 0s", "-ttl must be positive"},
		{"-watch -1s", "is negative"},
		// These users are valid, so the missing node list is the first error.
		{"-doctor-user :hunter2", "-nodes"},
		{"-doctor-user default", "-nodes"},
	} {
		status, out, errs := apptest.Run(strings.Fields("doctor " + c.args)...)
		assert.Equal(t, 64, status, c.args)
		assert.Contains(t, errs, c.want, c.args)
		assert.NotContains(t, out+errs, "hunter2", c.args)
	}
}

func TestHelpDoesNotShowTheDoctorPassword(t *testing.T) {
	t.Setenv("REDLOCK_DOCTOR_USER", "doctor:hunter2")
	for _, args := range []string{"doctor -h", "doctor -doctor-user doctor:hunter2 -h", "man"} {
		_, out, errs := apptest.Run(strings.Fields(args)...)
		assert.Contains(t, out, "USER:PASSWORD", args)
		assert.NotContains(t, out+errs, "hunter2", args)
	}
}
