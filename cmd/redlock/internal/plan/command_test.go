package plan_test

import (
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/cmd/redlock/internal/app/apptest"
)

func TestTheExampleInTheDocsIsWhatThePlanSays(t *testing.T) {
	docs, err := os.ReadFile("../../../../docs/command.md")
	require.NoError(t, err)
	command := "-rtt 2ms/15ms -job 1m/15m -outage 10s -crash-wait 1m"
	status, out, _ := apptest.Run(strings.Fields("plan " + command)...)
	assert.Zero(t, status)
	assert.Contains(t, string(docs), "$ redlock plan "+command+"\n"+out)
}

func TestWishesThatNoTTLFulfils(t *testing.T) {
	for _, c := range []struct{ args, want string }{
		{"-rtt 2ms -outage 1m -crash-wait 1m", "outage of 3"},
		{"-rtt 2", "unit"},
		{"-rtt 3ms/2ms", "no less"},
		{"-rtt 2ms -down 5", "0.1%"},
		{"-rtt 2ms -outage 0s", "more than 0"},
		{"-rtt 2ms 5s", "no arguments"},
		{"", "-rtt"},
	} {
		status, out, errs := apptest.Run(strings.Fields("plan " + c.args)...)
		assert.Equal(t, 64, status, c.args)
		assert.Contains(t, errs, c.want, c.args)
		assert.Empty(t, out, c.args)
	}
}
