// Package cluster tests the client against Redis Clusters of local redis-server processes.
//
// The environment variable REDLOCK_CLUSTER_SERVER selects another server binary. Only the
// TestSoak tests depend on the speed of the machine.
package cluster
