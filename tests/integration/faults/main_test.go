package faults_test

import (
	"os"
	"runtime/debug"
	"testing"

	"github.com/redis/go-redis/v9/logging"
)

func TestMain(m *testing.M) {
	logging.Disable()       // go-redis logs every refused dial
	debug.SetGCPercent(400) // the live heap is small, and every embedded script call allocates a Lua VM
	os.Exit(m.Run())
}
