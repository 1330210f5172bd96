package batch_test

import (
	"context"
	"fmt"
	"os"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/internal/testbed/postgres"
)

// All tests share one PostgreSQL server, which is started on first use.
var (
	shared *postgres.Server
	start  = sync.OnceValue(func() (err error) {
		shared, err = postgres.Start(context.Background())
		return err
	})
	schemas atomic.Int64
)

func TestMain(m *testing.M) {
	code := m.Run()
	if shared != nil {
		if err := shared.Stop(); err != nil {
			fmt.Fprintln(os.Stderr, err)
			code = 1
		}
	}
	os.Exit(code)
}

// database starts the shared server if necessary and returns its connection string.
func database(t *testing.T) (dsn string) {
	t.Helper()
	postgres.Need(t)
	require.NoError(t, start())
	return shared.DSN() + " idle_in_transaction_session_timeout=1min"
}

// newSchema returns a name that no other test uses.
func newSchema() string { return fmt.Sprintf("test_%d", schemas.Add(1)) }
