package sampling

import (
	"os"
	"runtime/debug"
)

// CollectLessOften makes garbage collection rarer, unless GOGC is set. It speeds up tests that allocate
// quickly from a small heap, as embedded nodes do. Unlike the other functions, it may be called from TestMain.
func CollectLessOften() {
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(400)
	}
}
