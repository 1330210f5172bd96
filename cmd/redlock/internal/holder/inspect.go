// Package holder has the commands that show who holds a lock, and that free a lock whose
// holder is gone.
package holder

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v3"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/cmd/redlock/internal/exit"
	"github.com/quorumlock/redlock/cmd/redlock/internal/masters"
	"github.com/quorumlock/redlock/cmd/redlock/internal/parallel"
	"github.com/quorumlock/redlock/node"
)

const inspectHelp = `A look changes nothing, and may be out of date when you read it.

   redlock inspect settle:2026-06
   NAME            STATE  HOLDER         NODES  FREE AT THE LATEST  WAITING
   settle:2026-06  held   server-2:4711  5/5    18.6s (02:04:11)    2, next server-1:812

STATES:
   held      a quorum of the masters has it for one holder
   free      nobody has it
   done      nobody holds it, but a mark keeps others out
   maybe     held, if the masters that do not answer have it too
   split     several have some masters each, and none holds it
   leftover  on too few masters to be held
   foreign   another program's
   stuck     it has no expiry, and never ends by itself

EXIT STATUS:
   0    with -q: free
   64   flags or arguments that cannot be used
   69   too few masters answer
   75   with -q: held
   77   the masters refuse the user`

type inspection struct {
	masters.Settings
	all, json bool
	match     string
	watch     time.Duration
}

// Inspect returns the command that shows who holds locks.
func Inspect() *cli.Command {
	i := &inspection{match: "*"}
	return &cli.Command{
		Name:            "inspect",
		Usage:           "show who holds a lock, until when, and who waits for it",
		ArgsUsage:       "NAME...",
		Description:     inspectHelp,
		HideHelpCommand: true,
		Flags: append(i.Flags(),
			&cli.BoolFlag{Name: "all", Destination: &i.all, Usage: "all locks under -prefix, in place of names"},
			&cli.StringFlag{Name: "match", Destination: &i.match, Value: i.match, Usage: "with -all: those whose names match the `pattern`"},
			&cli.DurationFlag{Name: "watch", Destination: &i.watch, Usage: "look for so long whether the holders extend their locks", HideDefault: true},
			&cli.BoolFlag{Name: "json", Destination: &i.json, Usage: "print one JSON document"},
		),
		Action: func(ctx context.Context, c *cli.Command) error {
			return i.run(ctx, c.Args().Slice(), c.Root().Writer)
		},
	}
}

func (i *inspection) run(ctx context.Context, names []string, out io.Writer) error {
	if i.all == (len(names) > 0) {
		return exit.Errorf(exit.Usage, "inspect: want names, or -all")
	}
	client, err := i.Client(redlock.Options{})
	if err != nil {
		return err
	}
	defer client.Close()
	servers, err := newServers(&i.Settings)
	if err != nil {
		return err
	}
	defer servers.close()
	if i.all {
		if names, err = servers.names(ctx, i.Prefix, i.match); err != nil {
			return err
		}
	}
	locks := lookAll(ctx, client, names)
	servers.addWaiting(ctx, i.Prefix, locks)
	if err := i.watchAll(ctx, locks); err != nil {
		return err
	}
	if !i.Quiet {
		if err := i.print(out, locks); err != nil {
			return err
		}
	}
	return i.status(locks)
}

// lookAll looks at the locks, some at a time.
func lookAll(ctx context.Context, client *redlock.Client, names []string) []*lock {
	locks := make([]*lock, len(names))
	const atOnce = 32
	for from := 0; from < len(names); from += atOnce {
		parallel.Each(names[from:min(from+atOnce, len(names))], func(i int, name string) {
			result, err := client.Look(ctx, name)
			locks[from+i] = newLock(name, result, err)
		})
	}
	return locks
}

// watchAll finds out whether the holders extend their locks, if that is asked for.
func (i *inspection) watchAll(ctx context.Context, locks []*lock) error {
	if i.watch <= 0 {
		return nil
	}
	g, err := newGroup(ctx, &i.Settings)
	if err != nil {
		return err
	}
	defer g.close()
	parallel.Each(locks, func(_ int, l *lock) {
		if l.State != held && l.State != maybe {
			return
		}
		if extended, err := newClaim(g, i.Prefix+l.Name, l.Value).watch(ctx, i.watch); err == nil {
			l.Extended = &extended
		}
	})
	return nil
}

func (i *inspection) print(out io.Writer, locks []*lock) error {
	if !i.json {
		return table(out, locks, i.watch > 0)
	}
	return printJSON(out, struct {
		V     int     `json:"v"`
		Locks []*lock `json:"locks"`
	}{1, locks})
}

func printJSON(out io.Writer, document any) error {
	e := json.NewEncoder(out)
	e.SetEscapeHTML(false)
	e.SetIndent("", "  ")
	return e.Encode(document)
}

// status returns the errors of the looks, or what -q tells.
func (i *inspection) status(locks []*lock) error {
	var failed []error
	for _, l := range locks {
		failed = append(failed, l.err)
	}
	if err := errors.Join(failed...); err != nil {
		return err
	}
	if i.Quiet && slices.ContainsFunc(locks, func(l *lock) bool { return l.State.blocks() }) {
		return &exit.Error{Code: exit.Held, Err: errors.New("")}
	}
	return nil
}

// isLock reports whether a key can be a lock's: beside them are queues and fences.
func isLock(name string) bool {
	return !strings.HasSuffix(name, node.QueueSuffix) && name != "redlock:fences"
}
