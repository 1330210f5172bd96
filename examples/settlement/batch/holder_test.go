package batch

import (
	"fmt"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/assert"
)

// A temporary database error must be retried, instead of marking the day as failed.
func TestOnlyTemporaryPostgreSQLErrorsAreTransient(t *testing.T) {
	for code, want := range map[string]bool{
		"40P01": true, "08006": true, "57P01": true, "53300": true, "55P03": true, "25P03": true,
		"23514": false, "42P01": false, "53100": false,
	} {
		assert.Equal(t, want, transient(fmt.Errorf("claim: %w", &pgconn.PgError{Code: code})), code)
	}
}
