package input

import (
	"io"
	"os"
)

// IsTerminal reports whether r is a character device, rather than a file or a pipe.
func IsTerminal(r io.Reader) bool {
	f, ok := r.(*os.File)
	if !ok {
		return false
	}
	info, err := f.Stat()
	return err == nil && info.Mode()&os.ModeCharDevice != 0
}
