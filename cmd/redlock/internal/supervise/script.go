//go:build unix

package supervise

import (
	"bytes"
	"io"
	"os"
)

// shell runs a script that names no interpreter, as in execvp(3).
const shell = "/bin/sh"

// isShellScript reports whether the file is text without a #! line. Like a shell, it recognizes a
// binary by a NUL in the first line, because a script may end in binary data.
func isShellScript(path string) bool {
	file, err := os.Open(path)
	if err != nil {
		return false
	}
	defer file.Close()

	const sampleSize = 256
	sample, err := io.ReadAll(io.LimitReader(file, sampleSize))
	if err != nil {
		return false
	}

	firstLine, _, _ := bytes.Cut(sample, []byte("\n"))
	return !bytes.HasPrefix(firstLine, []byte("#!")) && !bytes.ContainsRune(firstLine, 0)
}
