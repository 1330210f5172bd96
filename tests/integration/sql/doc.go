// Package sql tests package fence on PostgreSQL, MariaDB and SQLite.
//
// A test skips if its server is missing. It fails instead if REDLOCK_REQUIRE contains
// the server's name, "postgres" or "mariadb".
package sql
