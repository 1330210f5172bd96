// Package sweep contains only tests. They run every lock operation against every fault of
// chaos/testbed/proxy on every set of nodes. Each combination is a cell and runs once.
//
// TestSweep uses embedded nodes in fake time, with exact time limits:
//
//	go test ./chaos/sweep
//	go test ./chaos/sweep -sweep.all
//	go test -v ./chaos/sweep -sweep.cell 'extend/drop-reply/quorum/5'
//
// TestSoakSweep runs the same cells on redis-server in real time, under .ci/soak.
package sweep
