package testenv

import (
	"os"
	"runtime/debug"
)

// CollectLessOften makes garbage collection rarer, unless GOGC is set. It speeds up tests with embedded
// nodes, which allocate a Lua interpreter for every script call.
func CollectLessOften() {
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(400)
	}
}
