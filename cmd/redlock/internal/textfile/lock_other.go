//go:build !unix

package textfile

import (
	"fmt"
	"os"
	"runtime"
)

func lock(folder *os.File) error {
	return fmt.Errorf("locking %s is not supported on %s", folder.Name(), runtime.GOOS)
}
