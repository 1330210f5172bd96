package main

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestTheVerdictAgreesWithTheExitStatus(t *testing.T) {
	killed := outcome{result: result{found: &finding{}}, reached: true}
	for _, c := range []struct {
		outcomes []outcome
		status   int
		verdict  string
	}{
		{[]outcome{killed}, exitAllKilled, "PASS: 1 of 1 mutant killed (1s)"},
		{[]outcome{killed, {reached: true}}, exitSurvived, "FAIL: 1 of 2 mutants killed, 1 survived, 0 not reached (1s)"},
		{[]outcome{killed, {result: killed.result}}, exitSurvived, "FAIL: 1 of 2 mutants killed, 0 survived, 1 not reached (1s)"},
	} {
		var out strings.Builder
		s := settings{out: &out}
		require.Equal(t, c.status, s.conclude(c.outcomes, time.Second))
		require.Equal(t, "\n"+c.verdict+"\n", out.String())
	}
}

func TestAnErrorEndsWithAOneLineVerdict(t *testing.T) {
	var out, errs strings.Builder
	s := settings{out: &out, err: &errs}
	s.printError(errors.New("1 of 2 mutants cannot run:\nmutant m is stale"))
	require.Equal(t, "\nFAIL: testing stopped: 1 of 2 mutants cannot run\n", out.String())
	require.Contains(t, errs.String(), "mutant m is stale")
}
