//go:build unix && go1.25

package run

import (
	"context"
	"io"

	"github.com/urfave/cli/v3"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/cmd/redlock/internal/input"
)

// runCommand runs "redlock once" in this process, with the client of c and with job in place of
// the job's process. It is the model's only use of the command's internals.
func (c *modelCall) runCommand(ctx context.Context, args []string, job func(id string, lock *redlock.Lock) error) error {
	s := &settings{}
	s.masters.Stderr = io.Discard
	command := s.onceCommand()
	command.HideHelp = true // the help flag is shared between commands
	command.ExitErrHandler = func(context.Context, *cli.Command, error) {}
	command.Action = func(ctx context.Context, command *cli.Command) error {
		if err := input.Parse(command); err != nil {
			return err
		}
		v, err := s.newInvocation(command)
		if err != nil {
			return err
		}
		v.client = c.client
		return v.run(ctx, func() (bool, error) { return true, job(v.periodID(), v.lock) })
	}
	return command.Run(ctx, args)
}
