package main

import (
	"bytes"
	"context"
	"io"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestTheExitStatusSaysWhetherRunsEndedAsExpected(t *testing.T) {
	right := Run{Name: "right", Setting: twoAttempts}
	wrong := Run{Name: "wrong", Setting: twoAttempts, Rules: Rules{Repeats: true}}
	for _, c := range []struct {
		run     Run
		refuted bool
		limit   int
		status  int
		says    string
	}{
		{right, false, 1e6, exitAsExpected, "holds: order, distinct\n"},
		{right, true, 1e6, exitUnexpected, "UNEXPECTED, holds"},
		{wrong, true, 1e6, exitAsExpected, "\n    n1:A=1  n2:A=1  A granted 1  n1:B=1  n2:B=1  B granted 1\n"},
		{wrong, false, 1e6, exitUnexpected, "UNEXPECTED, violates: order, distinct"},
		{wrong, true, 5, exitUnexpected, "UNEXPECTED, holds"}, // the limit hides the counterexample
		{right, false, 5, exitAsExpected, "1 stopped at the -states limit"},
	} {
		var out bytes.Buffer
		s := settings{out: &out, err: io.Discard, limit: c.limit, groups: []Group{{"", c.refuted, []Run{c.run}}}}
		status, err := s.run(t.Context())
		require.NoError(t, err)
		require.Equal(t, c.status, status, out.String())
		require.Contains(t, out.String(), c.says)
		verdict := map[int]string{exitAsExpected: "PASS", exitUnexpected: "FAIL"}[status]
		require.Regexp(t, `\n`+verdict+`: .*\n$`, out.String())
	}
}

func TestAnInterruptedRunIsNoResult(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	s := settings{out: io.Discard, err: io.Discard, limit: 1e6, groups: Catalog()}
	_, err := s.run(ctx)
	require.ErrorIs(t, err, context.Canceled)
}

func TestFlagsThatMakeNoSenseAreRefused(t *testing.T) {
	for _, args := range [][]string{{"-run", "nothing"}, {"-run", "("}, {"-states", "0"}, {"all"}, {"-unknown"}} {
		_, status, done := parse(args, io.Discard, io.Discard)
		require.True(t, done, args)
		require.Equal(t, exitCannotRun, status, args)
	}
}

func TestLargeRunsAreRunWhenAskedFor(t *testing.T) {
	count := func(args ...string) (runs int) {
		s, _, done := parse(args, io.Discard, io.Discard)
		require.False(t, done)
		for _, g := range s.groups {
			runs += len(g.Runs)
		}
		return runs
	}
	require.Less(t, count(), count("-full"))
	require.Equal(t, count("-full"), count("-list"))
	require.Equal(t, 1, count("-run", "forget-twice"))
}

func TestRunsHaveUniqueNamesAndValidSettings(t *testing.T) {
	seen := map[string]bool{}
	for _, g := range Catalog() {
		for _, r := range g.Runs {
			require.False(t, seen[r.Name], r.Name)
			require.NotEmpty(t, r.Shows, r.Name)
			require.LessOrEqual(t, r.Attempts, maxAttempts, r.Name)
			require.LessOrEqual(t, r.Nodes, maxNodes, r.Name)
			seen[r.Name] = true
		}
	}
}
