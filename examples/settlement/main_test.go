package main

import (
	"context"
	"errors"
	"io"
	"log"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/examples/settlement/sandbox"
	"github.com/quorumlock/redlock/internal/testbed/postgres"
	"github.com/quorumlock/redlock/internal/testbed/soak"
)

// The simulated timing expires locks by advancing the clocks, so no timeout depends on real time.
var simulated = timing{ttl: longTTL, nodeTimeout: time.Minute, skip: longTTL}

func start(t *testing.T) (dsn string) {
	t.Helper()
	postgres.Need(t)
	s, err := postgres.Start(t.Context())
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, s.Stop()) })
	return s.DSN() + " idle_in_transaction_session_timeout=1min"
}

func TestTheScenarioPassesAndDropsItsSchemas(t *testing.T) {
	t.Parallel()
	dsn := start(t)
	var printed strings.Builder
	ctx, cancel := context.WithTimeout(t.Context(), scenarioTimeout)
	defer cancel()
	err := runScenario(ctx, &printed, dsn, simulated)
	t.Log("\n" + printed.String())
	require.NoError(t, err)

	db, err := sandbox.Connect(t.Context(), dsn, "public")
	require.NoError(t, err)
	defer db.Close()
	var schemas int
	require.NoError(t, db.QueryRow(t.Context(), "SELECT count(*) FROM pg_namespace WHERE nspname LIKE '%settlement%'").Scan(&schemas))
	require.Zero(t, schemas)
}

func TestSoakTheScenarioInRealTime(t *testing.T) {
	soak.Only(t)
	postgres.Need(t)
	var printed strings.Builder
	timing := soak.Begin(t)
	err := run(t.Context(), &printed, nil)
	t.Log("\n" + printed.String())
	require.NotErrorIs(t, err, errForbidden)
	require.NotErrorIs(t, err, errDiffers)
	require.NoError(timing, err)
}

func TestAResultThatDiffersFromARunWithoutFaultsFailsTheVerdict(t *testing.T) {
	t.Parallel()
	box, err := sandbox.New(t.Context(), start(t), "box", sandbox.Size{Days: days, Merchants: merchants, Payments: 10})
	require.NoError(t, err)
	defer box.Remove()
	m, err := startMasters(3)
	require.NoError(t, err)
	defer func() { require.NoError(t, m.stop()) }()
	s := &scenario{timing: simulated, out: log.New(io.Discard, "", 0), masters: m, box: box}
	require.ErrorIs(t, s.verdict(t.Context()), errBroken)
}

func TestADatabaseThatCannotBeReachedIsAnError(t *testing.T) {
	empty := t.TempDir()
	err := run(t.Context(), io.Discard, []string{"-dsn", "user=nobody host=" + empty})
	require.ErrorContains(t, err, empty)
}

func TestTheVerdictAgreesWithTheExitStatus(t *testing.T) {
	var pass, fail strings.Builder
	require.Equal(t, 0, conclude(nil, &pass))
	require.Regexp(t, `^\nPASS: .*\n$`, pass.String())
	require.Equal(t, 1, conclude(errors.Join(errDiffers, errForbidden), &fail))
	require.Regexp(t, `^\nFAIL: .*changed the settlement.*\n$`, fail.String())
}

func TestWrongUsageIsExplained(t *testing.T) {
	for _, args := range [][]string{{"-nonsense"}, {"day"}} {
		var printed strings.Builder
		require.ErrorIs(t, run(t.Context(), &printed, args), errUsage)
		require.Contains(t, printed.String(), "-dsn")
	}
}

func TestWithoutPostgreSQLItSaysWhatToInstall(t *testing.T) {
	defer func(was string) { postgres.Folders = was }(postgres.Folders)
	postgres.Folders = t.TempDir()
	t.Setenv("PATH", t.TempDir())
	var printed strings.Builder
	require.Equal(t, 2, conclude(run(t.Context(), io.Discard, nil), &printed))
	require.Contains(t, printed.String(), "name a database with -dsn")
	require.Contains(t, printed.String(), "install PostgreSQL; Debian: apt install postgresql")
}
