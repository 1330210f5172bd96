//go:build !unix

package textfile

import "os"

// lock does nothing, because a directory cannot be locked here. Of two concurrent updates, one can be lost.
func lock(*os.File) error { return nil }
