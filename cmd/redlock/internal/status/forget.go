package status

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/urfave/cli/v3"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/cmd/redlock/internal/direct"
	"github.com/quorumlock/redlock/cmd/redlock/internal/display"
	"github.com/quorumlock/redlock/cmd/redlock/internal/exit"
	"github.com/quorumlock/redlock/cmd/redlock/internal/input"
	"github.com/quorumlock/redlock/cmd/redlock/internal/masters"
	"github.com/quorumlock/redlock/cmd/redlock/internal/parallel"
	"github.com/quorumlock/redlock/internal/jobs/jobrun"
	"github.com/quorumlock/redlock/internal/lock/token"
)

type forgetting struct {
	masters.Settings
	yes, force bool

	name string
	out  io.Writer
}

// Forget returns the command that deletes what the nodes store about a retired job.
func Forget() *cli.Command {
	f := &forgetting{}
	return &cli.Command{
		Name:            "forget",
		Usage:           "delete the records of a job that no longer runs",
		ArgsUsage:       "NAME",
		Description:     forgetHelp,
		HideHelpCommand: true,
		Flags: append(f.Flags(),
			input.Bool(&f.yes, input.Spec{Name: "yes", Usage: "delete the keys instead of only listing them"}),
			input.Bool(&f.force, input.Spec{Name: "force", Usage: "proceed even if the job may still be installed"}),
		),
		Action: func(ctx context.Context, c *cli.Command) error {
			if c.NArg() != 1 {
				return exit.Errorf(exit.Usage, "forget takes the name of exactly one job, got %d names", c.NArg())
			}
			f.name = c.Args().First()
			if err := checkJobNames(f.name); err != nil {
				return err
			}
			f.out = c.Root().Writer
			if f.Quiet {
				f.out = io.Discard
			}
			return f.run(ctx)
		},
	}
}

func (f *forgetting) run(ctx context.Context) error {
	if _, err := f.Logger(); err != nil {
		return err
	}
	f.NodeTimeout = max(f.NodeTimeout, f.ConnectTimeout()) // a slow node must not count as failed
	if !f.yes {
		return f.forget(ctx)
	}
	client, err := f.Client(redlock.Options{})
	if err != nil {
		return err
	}
	defer client.Close()
	var result error // not returned to TryDo, which would report it as a failure of the job
	err = client.TryDo(ctx, f.name, jobrun.BriefTTL, func(ctx context.Context, _ *redlock.Lock) error {
		result = f.forget(ctx)
		return nil
	})
	return cmp.Or(result, direct.NodeError(err))
}

// forget lists the job's keys, and deletes them if the flags allow that. With -yes, the caller holds
// the job's lock, so that no run can add a key to the list.
func (f *forgetting) forget(ctx context.Context) error {
	servers, err := direct.NewServers(ctx, &f.Settings)
	if err != nil {
		return err
	}
	defer servers.Close()
	stored, err := readInventory(ctx, servers, f.Prefix, f.name)
	for _, s := range servers {
		if s.Failure() != nil {
			return nodeFailed(s.Name, s.Failure(), "nothing was deleted")
		}
	}
	if err != nil {
		return direct.NodeError(err)
	}
	if len(stored) == 0 {
		_, err := fmt.Fprintf(f.out, "No node has a record or an attempt of %s. If you expected some, check the name and -prefix.\n", display.Text(f.name))
		return err
	}
	if err := stored.print(f.out); err != nil {
		return err
	}
	if err := f.confirm(stored.inUse(time.Now())); err != nil {
		return err
	}
	g, err := direct.NewGroup(ctx, &f.Settings)
	if err != nil {
		return err
	}
	defer g.Close()
	keys := stored.keys()
	if err := deleteKeys(g, f.Prefix, keys); err != nil {
		return err
	}
	_, err = fmt.Fprintf(f.out, "Keys deleted: %d. Remove %s from every monitor that names it.\n", len(keys), display.Text(f.name))
	return err
}

// confirm returns an error unless the flags allow the deletion. Deleting any period in inUse
// needs -force.
//
// The errors suggest flags instead of a command line. Only a name identifies the job, so a pasted
// command could delete the records of another installation.
func (f *forgetting) confirm(inUse inventory) error {
	if len(inUse) == 0 {
		if f.yes {
			return nil
		}
		return exit.Errorf(exit.Usage, "nothing was deleted. To delete these keys, repeat this command with -yes")
	}
	var undone []string
	for _, p := range inUse {
		undone = append(undone, p.String())
	}
	list := strings.Join(undone, ", ")
	if f.yes && f.force {
		_, err := fmt.Fprintf(f.out, "If the job is still installed, it can run for %s.\n", list)
		return err
	}
	return exit.Errorf(exit.Usage, "nothing was deleted. The job may still be installed, and could then run for %s.\n"+
		"Once you have removed the job from every host, repeat this command with -yes -force", list)
}

// deleteKeys deletes the records and attempts under the names from every node.
func deleteKeys(g *direct.Group, prefix string, names []string) error {
	matches := func(value string) bool { return isRecordOrAttempt(token.Value(value)) }
	failed := make([]error, len(names))
	returned := make([]error, len(names))
	parallel.Limited(names, maxConcurrentKeys, func(i int, name string) {
		for _, r := range g.DeleteCopies(prefix+name, matches) {
			switch {
			case r.Err != nil:
				failed[i] = nodeFailed(r.Node, r.Err, "some keys may remain")
			case matches(r.Value):
				returned[i] = exit.Errorf(exit.Held, "node %s has %s again, because a host keeps restoring the key; "+
					"remove the job from every host, and rerun forget", display.Text(r.Node), display.Text(name))
			}
		}
	})
	return errors.Join(cmp.Or(failed...), cmp.Or(returned...)) // the first error sets the exit status
}

// nodeFailed returns the error for a failed node. A quorum is not enough, because hosts and "redlock
// repair" restore a record from any copy.
func nodeFailed(node string, err error, consequence string) error {
	return direct.NodeError(exit.Errorf(direct.FailureCode(err), "forget needs every node, so %s: node %s has failed: %w", consequence, node, err))
}
