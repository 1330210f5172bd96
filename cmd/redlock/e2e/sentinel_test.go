package e2e_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/quorumlock/redlock/internal/testbed/process"
	"github.com/quorumlock/redlock/internal/testbed/sentinel"
)

func TestSentinelsThatAreListedAsNodesAreNamedAsTheCause(t *testing.T) {
	group := sentinel.Start(t, process.Config{})
	sentinels := fleet{group.Sentinel, group.StartSentinel(), group.StartSentinel()}
	first := sentinels[:1].urls()
	for command, status := range map[string]int{
		"run lock true":                                 77,
		"run -restart-guard 10m lock true":              77,
		"run -nodes " + first + "/1 lock true":          77,
		"run -nodes " + first + "?protocol=3 lock true": 77,
		"once -period day lock true":                    77,
		"status":                                        69,
		"status -period day job":                        69,
		"skip -period day -for next -reason test job":   69,
		"inspect lock":                                  77,
		"doctor -watch 50ms":                            78,
		"doctor -watch 50ms -read-only":                 78,
	} {
		c := sentinels.command(t, strings.Fields(command)...)
		assert.Equal(t, status, c.run(), command)

		printed := c.output() + c.errors()
		assert.Contains(t, printed, "?master_name=NAME", command)
		assert.NotRegexp(t, "unknown command|tolerated", printed, command)
	}
}

// A Sentinel rejects SELECT, so doctor cannot even read its mode.
func TestDoctorFailsIfOneNodeIsASentinelWithADatabaseNumber(t *testing.T) {
	masters := fleet(process.Nodes(t, 2, process.Config{AppendOnly: true}))
	stray := fleet{sentinel.Start(t, process.Config{}).Sentinel}

	doctor := masters.command(t, "doctor", "-watch", "50ms", "-nodes", masters.urls()+","+stray.urls()+"/1")
	assert.Equal(t, 78, doctor.run())
	assert.Regexp(t, "FAIL +reach .*Sentinel", doctor.output())
}

func TestNodesWithoutTheLockCommandsLeakNoArgumentsAndTolerateNoFailure(t *testing.T) {
	disabled := []string{"--rename-command", "SET", "", "--rename-command", "EVAL", "", "--rename-command", "EVALSHA", ""}
	masters := fleet(process.Nodes(t, 3, process.Config{Args: disabled}))

	run := masters.command(t, "run", "-v", "lock", "true")
	assert.Equal(t, 77, run.run())
	assert.Contains(t, run.errors(), "unknown command")
	assert.NotContains(t, run.errors(), "with args")

	doctor := masters.command(t, "doctor", "-watch", "50ms")
	assert.Equal(t, 78, doctor.run())
	assert.NotContains(t, doctor.output(), "tolerated")
}
