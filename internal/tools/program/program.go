// Package program reports how the running program was started and which version it is.
package program

import (
	"os"
	"path/filepath"
	"regexp"
	"runtime/debug"
)

// Command returns what a user types to start this program again. Under go run or go test, that is
// "go run " followed by goRunPath. Otherwise it is the name or path that started the program.
func Command(goRunPath string) string {
	if isTemporary() {
		return "go run " + goRunPath
	}
	return os.Args[0]
}

// isTemporary reports whether go run or go test started this program. They start executables in the go
// command's work directory or its build cache.
func isTemporary() bool {
	temporary := regexp.MustCompile(`/(go-build\d+/b\d+(/exe)?|[0-9a-f]{64}-d)/[^/]+$`)
	return temporary.MatchString(filepath.ToSlash(os.Args[0]))
}

// Version returns the version of the main module, or of the commit that the program was built
// from. It returns "(devel)" if the build recorded neither.
func Version() string {
	if info, ok := debug.ReadBuildInfo(); ok && info.Main.Version != "" {
		return info.Main.Version
	}
	return "(devel)"
}
