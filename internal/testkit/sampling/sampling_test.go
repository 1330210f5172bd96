package sampling_test

import (
	"flag"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/internal/testkit/race"
	"github.com/quorumlock/redlock/internal/testkit/sampling"
)

func TestTheVariablesAndTheRunFlagSelectFullSearchesAndLoads(t *testing.T) {
	run := flag.Lookup("test.run").Value
	original := run.String()
	t.Cleanup(func() { assert.NoError(t, run.Set(original)) })

	for _, c := range []struct {
		variable, run, ci string
		sampled, quick    bool
	}{
		{sampled: true, quick: !race.Enabled},
		{ci: "123", sampled: true},
		{variable: "1", sampled: race.Enabled},
		{run: "TestModel/seed=100", sampled: race.Enabled},
	} {
		t.Setenv("REDLOCK_FULL_SEARCH", c.variable)
		t.Setenv("REDLOCK_CI_RUN", c.ci)
		require.NoError(t, run.Set(c.run))

		assert.Equal(t, c.sampled, sampling.Enabled(), "%+v", c)
		assert.Equal(t, c.sampled, sampling.Stride() > 1, "%+v", c)
		assert.Equal(t, c.quick, sampling.Quick(), "%+v", c)
		assert.Equal(t, c.quick || race.Enabled, sampling.Load(100) < 100, "%+v", c)
		assert.Equal(t, c.quick || testing.Short(), sampling.Size(100, 1) < 100, "%+v", c)
	}
}
