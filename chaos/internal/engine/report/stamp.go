package report

import (
	"sync"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/internal/tools/program"
)

// version is read once, because it may need git, and a clone may change during a long run.
var version = sync.OnceValue(program.LibraryVersion)

// Stamp records this project's version and the date in the header of a run that has just ended.
func Stamp(h *history.Header) {
	h.Version, h.Date = version(), time.Now().UTC().Truncate(time.Second)
}

// Commit returns the commit of this project that the build recorded, or "".
func Commit() string { return program.Commit() }
