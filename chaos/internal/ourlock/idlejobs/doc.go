// Package idlejobs tests infrequent jobs, whose first command meets connections that have been idle
// for a long time:
//
//	go run ./chaos -plan quiet
//
// It uses redis-server processes in real time and shortens idle timeouts to seconds. Between
// two jobs, servers close idle connections, proxies drop them silently as a NAT or load balancer
// does, and nodes restart or stay down. Groups of three nodes run concurrently, with and without
// TLS and network latency. In each group three clients contend for every job, and one client
// also holds a lock across several idle periods.
//
// While a quorum is healthy, every job must run exactly once and no call may fail. A run with too
// few of these faults is inconclusive. The chaos command uses a NodeTimeout of 300 ms, because
// all processes share one machine. A stall of half that time also makes the run inconclusive,
// unless a job ran twice.
package idlejobs
