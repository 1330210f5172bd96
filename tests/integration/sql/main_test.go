package sql_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	_ "github.com/go-sql-driver/mysql"
	_ "github.com/jackc/pgx/v5/stdlib"
	"github.com/stretchr/testify/require"
	_ "modernc.org/sqlite"

	"github.com/quorumlock/redlock/fence"
	"github.com/quorumlock/redlock/internal/testbed/mariadb"
	"github.com/quorumlock/redlock/internal/testbed/postgres"
	"github.com/quorumlock/redlock/internal/testbed/scratch"
)

// hangGuard limits the wait for an event that must happen.
const hangGuard = time.Minute

// A database is a connection pool that all tests share, and a guard whose table exists in it.
type database struct {
	*sql.DB
	guard fence.Guard

	// waiting is a query that counts the transactions blocked on a row lock, or "" if the database
	// has no such query.
	waiting string

	driver, dsn string
}

// A kind is a database engine. Its server starts with the first test that needs it.
type kind struct {
	dialect fence.Dialect
	need    func(testing.TB)
	open    func() (*database, error)
}

var (
	onPostgres = kind{fence.PostgreSQL, postgres.Need, sync.OnceValues(openPostgres)}
	onMariaDB  = kind{fence.MySQL, mariadb.Need, sync.OnceValues(openMariaDB)}
	onSQLite   = kind{fence.SQLite, func(testing.TB) {}, sync.OnceValues(openSQLite)}
	all        = []kind{onPostgres, onMariaDB, onSQLite}
)

// started holds the functions that remove servers and directories after the last test.
var started []func() error

func TestMain(m *testing.M) {
	code := m.Run()
	for _, stop := range started {
		if err := stop(); err != nil {
			fmt.Fprintln(os.Stderr, err)
			code = 1
		}
	}
	os.Exit(code)
}

func openPostgres() (*database, error) {
	s, err := postgres.Start(context.Background())
	if err != nil {
		return nil, err
	}
	started = append(started, s.Stop)
	return open("pgx", s.DSN(), fence.PostgreSQL, "SELECT count(*) FROM pg_stat_activity WHERE wait_event_type = 'Lock'")
}

func openMariaDB() (*database, error) {
	s, err := mariadb.Start(context.Background())
	if err != nil {
		return nil, err
	}
	started = append(started, s.Stop)
	return open("mysql", s.DSN(), fence.MySQL, "SELECT variable_value FROM information_schema.global_status WHERE variable_name = 'INNODB_ROW_LOCK_CURRENT_WAITS'")
}

func openSQLite() (*database, error) {
	folder, err := scratch.New()
	if err != nil {
		return nil, err
	}
	started = append(started, folder.Remove)
	dsn := "file:" + filepath.Join(folder.Path(), "db") + "?_pragma=busy_timeout(60000)&_pragma=journal_mode(WAL)&_pragma=synchronous(OFF)"
	return open("sqlite", dsn, fence.SQLite, "")
}

func open(driver, dsn string, dialect fence.Dialect, waiting string) (*database, error) {
	db, err := sql.Open(driver, dsn)
	if err != nil {
		return nil, err
	}
	d := &database{DB: db, guard: fence.Guard{Dialect: dialect}, waiting: waiting, driver: driver, dsn: dsn}
	for range 2 { // Schema must also succeed if the table already exists
		_, err = db.Exec(d.guard.Schema())
		if err != nil {
			return nil, errors.Join(err, db.Close())
		}
	}
	return d, nil
}

// on runs test on each kind of database, with an empty fence table. The tests must not run in
// parallel, because they count blocked transactions.
func on(t *testing.T, kinds []kind, test func(t *testing.T, d *database)) {
	t.Helper()
	for _, k := range kinds {
		t.Run(k.dialect.String(), func(t *testing.T) {
			k.need(t)
			d, err := k.open()
			require.NoError(t, err)
			d.exec(t, "DELETE FROM redlock_fence")
			test(t, d)
		})
	}
}

// with returns a copy of d that has its own connection pool, with the given DSN settings.
func (d *database) with(t *testing.T, settings string) *database {
	t.Helper()
	other := *d
	db, err := sql.Open(d.driver, strings.TrimSuffix(d.dsn+"?"+settings, "?"))
	require.NoError(t, err)
	t.Cleanup(func() { _ = db.Close() })
	other.DB = db
	return &other
}

// begin starts a transaction that is rolled back when the test ends, if it is open then.
func (d *database) begin(t *testing.T, level sql.IsolationLevel) *sql.Tx {
	t.Helper()
	tx, err := d.BeginTx(context.Background(), &sql.TxOptions{Isolation: level})
	require.NoError(t, err)
	t.Cleanup(func() { _ = tx.Rollback() })
	return tx
}

// claim claims the test's name with token, in a new transaction.
func (d *database) claim(t *testing.T, token int64) error {
	t.Helper()
	tx := d.begin(t, sql.LevelDefault)
	if err := d.guard.Claim(t.Context(), tx, t.Name(), token); err != nil {
		return errors.Join(err, tx.Rollback())
	}
	return tx.Commit()
}

// claimBehind starts a claim that blocks behind another transaction, and returns a channel for its
// result.
func (d *database) claimBehind(ctx context.Context, t *testing.T, tx *sql.Tx, token int64) <-chan error {
	t.Helper()
	result := make(chan error, 1)
	name := t.Name()
	go func() { result <- d.guard.Claim(ctx, tx, name, token) }()
	if d.waiting != "" {
		require.Eventually(t, func() bool {
			n := 0
			err := d.QueryRow(d.waiting).Scan(&n)
			return err == nil && n == 1
		}, hangGuard, 5*time.Millisecond)
	}
	return result
}

// create creates a table, and drops it when the test ends.
func (d *database) create(t *testing.T, table, columns string) {
	t.Helper()
	d.exec(t, "CREATE TABLE "+table+" ("+columns+")")
	t.Cleanup(func() { d.exec(t, "DROP TABLE "+table) })
}

// A counter is a row with a number that holders read, increment and write back.
type counter struct{ d *database }

func (d *database) counter(t *testing.T) counter {
	t.Helper()
	d.create(t, "counter", "n int NOT NULL, fence bigint NOT NULL")
	d.exec(t, "INSERT INTO counter VALUES (0, 0)")
	return counter{d}
}

func (d *database) exec(t *testing.T, statement string) {
	t.Helper()
	_, err := d.Exec(statement)
	require.NoError(t, err)
}

func (counter) read(ctx context.Context, q fence.Querier) (n int, err error) {
	return n, q.QueryRowContext(ctx, "SELECT n FROM counter").Scan(&n)
}

// now returns the counter's committed value.
func (c counter) now(t *testing.T) int {
	t.Helper()
	n, err := c.read(t.Context(), c.d)
	require.NoError(t, err)
	return n
}

// An execer is a *sql.DB or *sql.Tx.
type execer interface {
	ExecContext(ctx context.Context, query string, args ...any) (sql.Result, error)
}

// write stores n, unless the row has a newer fencing token.
func (counter) write(ctx context.Context, e execer, n int, token int64) error {
	return fence.Check(e.ExecContext(ctx, fmt.Sprintf("UPDATE counter SET n = %d, fence = %d WHERE fence <= %[2]d", n, token)))
}

// overwrite writes n without any guard.
func (counter) overwrite(ctx context.Context, e execer, n int) error {
	_, err := e.ExecContext(ctx, fmt.Sprintf("UPDATE counter SET n = %d", n))
	return err
}
