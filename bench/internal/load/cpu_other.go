//go:build !unix

package load

import "time"

// ProcessTime returns 0, because the CPU time is not known on this system.
func ProcessTime() time.Duration { return 0 }
