package tests

import (
	"os"
	"runtime/debug"
	"testing"
)

// These tests allocate quickly from a small heap, so less frequent garbage collection saves about a
// third of their CPU time.
func TestMain(m *testing.M) {
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(400)
	}
	m.Run()
}
