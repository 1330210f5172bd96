// Package sql has the tests of package fence on databases: PostgreSQL, MariaDB and
// SQLite.
package sql
