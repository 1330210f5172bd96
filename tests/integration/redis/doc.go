// Package redis tests the client against Redis servers: miniredis in the test's process,
// and local redis-server processes.
//
// A test runs on up to three layers: on miniredis in fake time with exact time limits,
// on redis-server without time limits, and, as a TestSoak test, on redis-server with
// time limits. Only the last depends on the speed of the machine.
//
// Tests that need redis-server are skipped if it is missing, unless the environment
// variable REDLOCK_REQUIRE contains "process": then they fail.
package redis
