//go:build !unix

package run

import (
	"context"
	"runtime"

	"github.com/urfave/cli/v3"

	"github.com/quorumlock/redlock/cmd/redlock/internal/exit"
)

// action refuses to start a job, because nothing would stop it before its lock expires.
func (*settings) action(_ context.Context, c *cli.Command) error {
	return exit.Errorf(exit.Usage, "%s is not supported on %s: it needs Unix signals and process groups to stop the job", c.Name, runtime.GOOS)
}

func (*settings) onUsageError(_ context.Context, _ *cli.Command, err error, _ bool) error { return err }
