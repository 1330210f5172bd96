package sampling_test

import (
	"flag"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/internal/testkit/race"
	"github.com/quorumlock/redlock/internal/testkit/sampling"
)

func TestTheVariableOrTheRunFlagSelectsTheFullSearch(t *testing.T) {
	run := flag.Lookup("test.run").Value
	original := run.String()
	t.Cleanup(func() { assert.NoError(t, run.Set(original)) })

	for _, c := range []struct {
		variable, run string
		sampled       bool
	}{
		{sampled: true},
		{variable: "1", sampled: race.Enabled},
		{run: "TestModel/seed=100", sampled: race.Enabled},
	} {
		t.Setenv("REDLOCK_FULL_SEARCH", c.variable)
		require.NoError(t, run.Set(c.run))

		assert.Equal(t, c.sampled, sampling.Enabled(), "%+v", c)
		assert.Equal(t, c.sampled, sampling.Stride() > 1, "%+v", c)
	}
}
