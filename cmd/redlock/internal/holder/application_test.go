//go:build unix

package holder_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/cmd/redlock/internal/app/fleettest"
)

var heldValue = strings.Repeat("a", 40) + "/web-1:812"

// doOn sends a command to each of the nodes.
func doOn(nodes []*fleettest.Node, command ...any) {
	for _, n := range nodes {
		n.Do(command...)
	}
}

// states runs inspect with -json, and returns the state of each lock by name.
func states(t *testing.T, f *fleettest.Fleet, args ...string) map[string]string {
	t.Helper()
	var seen struct {
		Locks []struct{ Name, State string }
	}
	require.NoError(t, json.Unmarshal([]byte(f.Run(0, "inspect -json", args...).Stdout), &seen))
	byName := map[string]string{}
	for _, l := range seen.Locks {
		byName[l.Name] = l.State
	}
	return byName
}

func TestInspectAllOmitsAnApplicationsKeys(t *testing.T) {
	t.Parallel()
	f := fleettest.Start(t, 3)
	doOn(f.Nodes, "SET", "setting", "secret")
	doOn(f.Nodes[:1], "SET", "session", "secret", "EX", 3600)
	doOn(f.Nodes, "SET", strings.Repeat("x", redlock.MaxName+1), "secret", "EX", 3600)
	doOn(f.Nodes[:1], "SET", "mixed", "secret")
	doOn(f.Nodes[1:], "HSET", "mixed", "field", "secret")

	printed := f.Run(0, "inspect -all")
	assert.Regexp(t, `^NAME .*\n$`, printed.Stdout)
	assert.Contains(t, printed.Stderr, "other programs not shown: 3; add -match '*'")
	assert.Empty(t, states(t, f, "-all"))
	f.Run(0, "inspect -all -q")

	assert.Equal(t, map[string]string{"setting": "foreign", "session": "foreign", "mixed": "foreign"}, states(t, f, "-all", "-match", "*"))
}

func TestInspectAllPrintsNoValueOfAnApplication(t *testing.T) {
	t.Parallel()
	f := fleettest.Start(t, 1)
	doOn(f.Nodes, "SET", "session", "secret", "EX", 3600)
	doOn(f.Nodes, "SET", "page", strings.Repeat("secret", 100), "EX", 3600)

	assert.Equal(t, map[string]string{"session": "foreign"}, states(t, f, "-all"))
	for _, command := range []string{"inspect -all", "inspect -all -json"} {
		assert.NotContains(t, f.Run(0, command).Stdout, "secret", command)
	}
}

func TestInspectAllShowsStuckKeysAndTheLocksOfOtherLibraries(t *testing.T) {
	t.Parallel()
	f := fleettest.Start(t, 3)
	doOn(f.Nodes, "SET", "endless", heldValue)
	doOn(f.Nodes, "SET", "job#done:2025-06-27", fleettest.OldPeriodRecord)
	doOn(f.Nodes, "SET", "job#done:2025-06-28", fleettest.OldPeriodRecord, "EX", 3600)
	doOn(f.Nodes[:2], "SET", "redsync", "dG9rZW4=", "EX", 3600)
	doOn(f.Nodes[:1], "SET", "shared", "data")
	doOn(f.Nodes[1:], "SET", "shared", heldValue, "EX", 3600)

	const rows = `\nendless +stuck .*\njob#done:2025-06-27 +stuck .*\nredsync +foreign .*\nshared +held .*\njob#done:2025-06-28 +done .*\n$`
	assert.Regexp(t, rows, f.Run(0, "inspect -all").Stdout)

	f.Nodes[0].Stop() // the key may still be on a quorum
	assert.Equal(t, "foreign", states(t, f, "-all")["redsync"])
}

func TestInspectCallsAnotherProgramsKeyForeign(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		command []any
		nodes   int
		expires bool
		row     string
		quiet   int // the exit status with -q
	}{
		"a lock without an expiry": {command: []any{"SET", "key", "token"}, nodes: 3, row: `\("token"\) +3/3 +never`, quiet: 75},
		"a string on one node":     {command: []any{"SET", "key", "data"}, nodes: 1, row: `\("data"\) +1/3 +never`, quiet: 0},
		"a hash":                   {command: []any{"HSET", "key", "a", "b"}, nodes: 3, row: `not a string\) +3/3 +never`, quiet: 75},
		"a list that expires":      {command: []any{"RPUSH", "key", "a"}, nodes: 2, expires: true, row: `not a string\) +2/3 +(1h0m|5\dm)`, quiet: 75},
		"a set on one node":        {command: []any{"SADD", "key", "a"}, nodes: 1, row: `not a string\) +1/3 +never`, quiet: 0},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := fleettest.Start(t, 3)
			doOn(f.Nodes[:c.nodes], c.command...)
			if c.expires {
				doOn(f.Nodes, "EXPIRE", "key", 3600)
			}

			assert.Regexp(t, `\nkey +foreign .*`+c.row, f.Run(0, "inspect key").Stdout)
			f.Run(c.quiet, "inspect -q key")
			refusal := f.Run(64, "unlock key").Stderr
			assert.Contains(t, refusal, "another program wrote this value")
			assert.NotContains(t, refusal, "-token")
		})
	}
}

func TestAKeyThatIsNamedLikeARecordHidesNoRecordAndIsNotHidden(t *testing.T) {
	t.Parallel()
	f := fleettest.Start(t, 3)
	doOn(f.Nodes, "SET", "job#done:2025-06-28", fleettest.OldPeriodRecord, "EX", 3600)
	doOn(f.Nodes, "SET", "job#done:count", "7")
	locks := []string{"job#done:2025-06-27", "job#done:2025-06-29", "job#try:2025-06-27"}
	for _, name := range locks {
		doOn(f.Nodes, "SET", name, heldValue, "EX", 3600)
	}

	const record = `job#done:2025-06-28 +done .*\n$`
	assert.Regexp(t, `\njob +free .*\n`+record, f.Run(0, "inspect job").Stdout)
	assert.Regexp(t, `\n`+strings.Join(locks, ` +held .*\n`)+` +held .*\n`+record, f.Run(0, "inspect -all").Stdout)
}
