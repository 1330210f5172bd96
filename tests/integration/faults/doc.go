// Package faults contains only tests. They run every lock operation against every fault of
// internal/testbed/proxy on every set of nodes. Each combination is called a cell, and runs once.
//
// TestSweep uses embedded nodes in fake time, with exact time limits:
//
//	go test ./tests/integration/faults
//	go test ./tests/integration/faults -sweep.all
//	go test -v ./tests/integration/faults -sweep.cell 'extend/drop-reply/quorum/5'
//
// TestSoakSweep runs the same cells on redis-server in real time, under .ci/soak.
package faults
