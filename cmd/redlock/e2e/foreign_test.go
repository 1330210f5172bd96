package e2e_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

// foreignKey is a part of the warning about a key that redlock has not set.
const foreignKey = "the lock's key belongs to another program"

func TestAnApplicationsKeyDoesNotSkipTheJobSilently(t *testing.T) {
	masters := start(t)
	masters.overwriteLock(t)
	for _, line := range []string{"run", "run -held-exit 0", "run -held-exit 0 -wait 1m -skip-held", "once -keep 1h -held-exit 0"} {
		c := masters.command(t, strings.Fields(line+" lock echo runs")...)

		assert.Equal(t, 75, c.run(), line)
		assert.Empty(t, c.output(), line)
		assert.Equal(t, 1, strings.Count(c.errors(), foreignKey), line)
	}
}

func TestTheAdviceForAnApplicationsKeyIsAnotherName(t *testing.T) {
	for keys, values := range map[string][]string{
		"the same value":   {"data", "data", "data"},
		"different values": {"a", "b", "c"},
	} {
		masters := start(t)
		for i := range masters {
			masters[i:i+1].do(t, "SET lock "+values[i%len(values)])
		}

		for _, line := range []string{"run", "once -keep 1h", "once -period 366d -skew 0 -wait 0"} {
			c := masters.command(t, strings.Fields(line+" -log none lock echo runs")...)

			assert.Equal(t, 75, c.run(), "%s: %s", keys, line)
			assert.Contains(t, c.errors(), "never expires; use another name or -prefix", "%s: %s", keys, line)
			assert.NotRegexp(t, "-for|-wait", c.errors(), "%s: %s", keys, line)
		}
	}
}

// A key that expires is either an application's cache entry or the lock of another library.
func TestARetryIsAdvisedOnlyIfAForeignKeyIsALock(t *testing.T) {
	masters := start(t)
	masters.do(t, "SET lock another EX 3600")
	c := masters.command(t, strings.Fields("once -period 366d -skew 0 -wait 0 -log none lock echo runs")...)

	assert.Equal(t, 75, c.run())
	assert.Regexp(t, `if that program locks this job, retry with -for \S+, and otherwise use another name or -prefix`, c.errors())
}

func TestAHashUnderTheNameIsNeitherAnOutageNorARefusedLogin(t *testing.T) {
	masters := start(t)
	masters.do(t, "HSET lock field value")
	for line, status := range map[string]int{
		"run":                      75,
		"run -held-exit 0":         75,
		"run -held-exit 9":         9,
		"run -wait forever":        75,
		"once -keep 1h":            75,
		"once -period day -tz UTC": 75,
	} {
		c := masters.command(t, strings.Fields(line+" lock echo runs")...)

		assert.Equal(t, status, c.run(), line)
		assert.Empty(t, c.output(), line)
		assert.Contains(t, c.errors(), "another program", line)
		assert.NotRegexp(t, "quorum|credentials", c.errors(), line)
	}
}

func TestAWaitForAnApplicationsKeyIsLogged(t *testing.T) {
	for _, line := range []string{"run -wait forever", "once -period 366d -skew 0"} {
		masters := start(t)
		masters.overwriteLock(t)
		c := masters.command(t, strings.Fields(line+" lock echo runs")...).start()
		c.awaitLog(foreignKey)

		masters.do(t, "DEL lock")

		assert.Zero(t, c.end(), line)
		assert.Equal(t, "runs\n", c.output(), line)
	}
}

func TestTheLockOfAnotherLibraryCountsAsAHolder(t *testing.T) {
	masters := start(t)
	masters.do(t, "SET lock another EX 3600")
	c := masters.command(t, "run", "-held-exit", "0", "lock", "echo", "runs")

	assert.Zero(t, c.run())
	assert.Empty(t, c.output())
	assert.Contains(t, c.errors(), foreignKey)
}
