// Package fence_test has the tests that need no database. The other tests are in
// tests/integration/sql.
package fence_test

import (
	"context"
	"database/sql"
	"errors"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/fence"
)

func TestAGuardRefusesWhatItCannotUse(t *testing.T) {
	for _, c := range []struct {
		name  string
		guard fence.Guard
		lock  string
		token int64
		want  string
	}{
		{"no fence", fence.Guard{}, "job", 0, `claim "job" with 0: the lock has no fence: set Options.Fencing`},
		{"negative fence", fence.Guard{}, "job", -1, `claim "job" with -1`},
		{"no name", fence.Guard{}, "", 1, "name of 0 bytes, want 1 to 1024"},
		{"long name", fence.Guard{}, strings.Repeat("x", 1025), 1, "name of 1025 bytes, want 1 to 1024"},
		{"name that is not UTF-8", fence.Guard{}, "job\xff", 1, `name "job\xff", want UTF-8 without NUL`},
		{"name with NUL", fence.Guard{}, "job\x00", 1, `name "job\x00", want UTF-8 without NUL`},
		{"unknown dialect", fence.Guard{Dialect: 3}, "job", 1, "Dialect(3), want PostgreSQL, MySQL or SQLite"},
		{"table with a statement", fence.Guard{Table: "f; DROP TABLE jobs"}, "job", 1, `table "f; DROP TABLE jobs", want`},
		{"table with quotes", fence.Guard{Table: `"f"`}, "job", 1, `table "\"f\"", want`},
		{"table that ends in a newline", fence.Guard{Table: "f\n"}, "job", 1, `table "f\n", want`},
		{"table of too many parts", fence.Guard{Table: "a.b.c"}, "job", 1, `table "a.b.c", want`},
		{"table of a number", fence.Guard{Table: "1"}, "job", 1, `table "1", want`},
	} {
		t.Run(c.name, func(t *testing.T) {
			err := c.guard.Claim(context.Background(), nil, c.lock, c.token) // fails before it uses the nil transaction
			require.ErrorContains(t, err, "fence: "+c.want)
			assert.NotErrorIs(t, err, fence.ErrStale)
			if strings.Contains(c.want, "claim") {
				return
			}
			_, err = c.guard.Fence(context.Background(), nil, c.lock)
			require.ErrorContains(t, err, c.want)
			if c.guard != (fence.Guard{}) {
				assert.Panics(t, func() { c.guard.Schema() })
				assert.Panics(t, func() { c.guard.ClaimSQL() })
				assert.Panics(t, func() { c.guard.FenceSQL() })
			}
		})
	}
}

func TestTheStatementsNameTheTableOfTheGuard(t *testing.T) {
	for _, dialect := range []fence.Dialect{fence.PostgreSQL, fence.MySQL, fence.SQLite} {
		g := fence.Guard{Dialect: dialect}
		other := fence.Guard{Dialect: dialect, Table: "jobs.Fence_2"}
		for i, statement := range []string{g.Schema(), g.ClaimSQL(), g.FenceSQL()} {
			changed := []string{other.Schema(), other.ClaimSQL(), other.FenceSQL()}[i]
			assert.Equal(t, 1, strings.Count(statement, "redlock_fence"), statement)
			assert.Equal(t, strings.Replace(statement, "redlock_fence", "jobs.Fence_2", 1), changed)
		}
	}
}

// A result is a fake [sql.Result].
type result struct {
	rows int64
	err  error
}

func (r result) LastInsertId() (int64, error) { return 0, errors.ErrUnsupported }
func (r result) RowsAffected() (int64, error) { return r.rows, r.err }

func TestCheckTakesNoChangedRowForStale(t *testing.T) {
	failed := errors.New("no connection")
	for _, c := range []struct {
		name   string
		result sql.Result
		err    error
		want   error
	}{
		{"a row was changed", result{rows: 1}, nil, nil},
		{"several were", result{rows: 5}, nil, nil},
		{"none was", result{}, nil, fence.ErrStale},
		{"the statement failed", nil, failed, failed},
		{"the driver does not count", result{err: errors.ErrUnsupported}, nil, errors.ErrUnsupported},
	} {
		t.Run(c.name, func(t *testing.T) {
			require.ErrorIs(t, fence.Check(c.result, c.err), c.want)
		})
	}
}
