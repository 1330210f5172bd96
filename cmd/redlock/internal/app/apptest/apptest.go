// Package apptest runs the command inside a test process.
package apptest

import (
	"strings"

	"github.com/quorumlock/redlock/cmd/redlock/internal/app"
)

// Run runs redlock with the arguments and empty standard input.
func Run(args ...string) (status int, stdout, stderr string) {
	var out, errs strings.Builder
	status = app.Run(append([]string{"redlock"}, args...), strings.NewReader(""), &out, &errs)
	return status, out.String(), errs.String()
}
