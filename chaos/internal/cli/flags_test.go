package cli

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
	"github.com/quorumlock/redlock/chaos/internal/ourlock/catalog"
)

func TestBadFlagsAreRefusedWithTheRule(t *testing.T) {
	url := "redis://" + forbiddenAddr(t)
	for args, want := range map[string]string{
		"-backend cloud":                   "want one of embedded, sim, wire, process",
		"-nodes 4":                         "want 3, 5 or 7",
		"-nodes 1":                         "or 1 with -plan restarts",
		"-plan restarts":                   "restart-stale: not possible on this backend",
		"-nodes x":                         "invalid value",
		"-clients 1":                       "want 2 to 20",
		"-duration 1s":                     "want 5s or more",
		"-schedules 10":                    "want a number above 0 and sim",
		"-plan nonsense":                   "is unknown, see -list",
		"-faults kill,clock-skew":          "try clock-rate; a -scenario file can inject clock-jump and clock-strobe",
		"-faults kill,nonsense":            `"nonsense" is unknown`,
		"-faults flush":                    "not part of the default run; plans that use it: guarded-flush, losses, tickets-sets-losses, both-guards, early-attempts, crowd-trouble, slack, reported-losses, taught, flush-majority",
		"-faults kill,clock-strobe":        "plans that use it: guarded-strobe, losses, tickets-sets-losses, both-guards, early-attempts, clock-strobe",
		"-faults cut":                      "-faults: cut: not possible on this backend",
		"-plan calm -matrix":               "mutually exclusive",
		"-plan calm -duration 10s":         "applies only to the default run",
		"-plan calm -ttl 10s":              "applies only to the default run",
		"-ttl 10ms":                        "want 100ms to 1h",
		"-node-timeout 0":                  "want 1ms or more",
		"-node-timeout 1s":                 "needs a -ttl of 2s or more",
		"-ttl 1m -duration 10s":            "want 3m20s or more for this TTL",
		"-restart-guard 1s":                "shorter than the longest TTL, 1.5s",
		"-ttl 1m -loss-guard 30s":          "-loss-guard 30s is shorter than the longest TTL, 1m0s",
		"-restart-guard 1d":                "want at most 2h0m0s",
		"-plan calm -loss-guard 2s":        "applies only to the default run",
		"-scenario all -restart-guard 30s": "a scenario sets its own guards",
		"-duration 5s -faults kill,restart-late,pause,slow,reset": "leaves no time for the fault",
		"-servers valkey":             "want process",
		"-client-processes -matrix":   "needs a real-time backend",
		"-nonsense":                   "flag provided but not defined",
		"nonsense":                    `unknown argument "nonsense"`,
		"-replay no/such/file":        "no such file",
		"-replay flags_test.go":       "flags_test.go",
		"-backend sim -schedules -1":  "want a number above 0",
		"-image x":                    "want docker",
		"-backend urls":               "with 0 -urls",
		"-urls URL":                   "-backend embedded with 1 -urls",
		"-yes":                        "want urls",
		"-metrics :0 -backend sim":    "-metrics needs in-process clients and a real-time backend",
		"-backend urls -urls URL,URL": "want 3, 5 or 7",
		"-backend urls -nodes 5 -urls URL,URL,URL": "-nodes 5 with 3 -urls",
		"-backend urls -urls URL?master_name=a":    "a Sentinel group",
		"-backend process -servers no-such-server": "executable file not found",
	} {
		status, out := chaos(t, strings.Fields(strings.ReplaceAll(args, "URL", url))...)
		require.Equal(t, exitCannotRun, status, "%s\n%s", args, out)
		require.Contains(t, out, want, args)
	}
}

func TestHelpSaysWhatTheExitStatusMeans(t *testing.T) {
	status, out := chaos(t, "-h")
	require.Equal(t, exitPass, status)
	require.Regexp(t, `(?s)0  PASS.*1  FAIL.*2  INCONCLUSIVE.*3  INCONCLUSIVE`, out)
	require.Contains(t, out, "Phase 2 deliberately breaks an assumption")
	requireFitsTerminal(t, out)
}

func TestListNamesEveryFaultAndPlan(t *testing.T) {
	t.Parallel()
	status, out := chaos(t, "-list")
	require.Equal(t, exitPass, status)
	for _, f := range plan.Faults {
		require.Contains(t, out, f.Name)
	}
	for _, m := range catalog.All {
		require.Contains(t, out, m.Name)
	}
	require.Regexp(t, `(?s)^Scenarios .*\nminority-down .*\nFAULT .*\nPLAN `, out)
	requireFitsTerminal(t, out)
}
