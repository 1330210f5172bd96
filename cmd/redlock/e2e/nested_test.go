package e2e_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestANestedInvocationOfTheSameLockFailsInsteadOfDeadlocking(t *testing.T) {
	masters, program := start(t), build(t)
	for args, want := range map[string]int{
		"a redlock run -wait forever a":                        64,
		"b redlock run other redlock once -keep 1h -wait 1h b": 64,
		"c redlock run -held-exit 0 c":                         75,
		"d redlock run -wait forever -prefix other: d":         0,
	} {
		c := masters.command(t, strings.Fields("run "+strings.ReplaceAll(args, "redlock", program)+" echo runs")...)
		assert.Equal(t, want, c.run(), args)
		if want == 0 {
			assert.Equal(t, "runs\n", c.output())
		} else {
			assert.Empty(t, c.output())
			assert.Contains(t, c.errors(), "held by an enclosing redlock")
		}
	}
}

func TestTheStepsOfABackfillBelongToItsPeriod(t *testing.T) {
	masters, program := start(t), build(t)
	step := func(length string) string {
		c := masters.command(t, "once", "-period", "day", "-for", "2025-06-30", "outer-"+length,
			program, "once", "-period", length, "-skew", "0", "step", "printenv", "REDLOCK_PERIOD")
		assert.Zero(t, c.run())
		return c.output()
	}
	assert.Equal(t, "2025-06-30\n", step("day"))
	assert.NotContains(t, step("month"), "2025-06", "another calendar uses its own current period")
}
