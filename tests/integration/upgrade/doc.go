// Package upgrade tests that released versions and the working tree can share Redis
// servers and a database, as they do during a rolling upgrade. The stored formats are
// listed in docs/upgrading.md.
//
// The tests need redis-server and the git history (layers "process" and "history" of
// REDLOCK_REQUIRE). They build every version as a separate program, and the test cache
// does not track the sources of those programs, so run them with -count=1:
//
//	go test -count=1 ./tests/integration/upgrade
package upgrade
