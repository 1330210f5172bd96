package run

import (
	"os"
	"runtime/debug"
	"testing"

	"github.com/quorumlock/redlock/internal/testkit/testenv"
)

func TestMain(m *testing.M) {
	testenv.Clear()
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(400) // the embedded nodes allocate a Lua interpreter for every script call
	}
	m.Run()
}
