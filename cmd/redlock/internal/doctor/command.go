package doctor

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v3"

	"github.com/quorumlock/redlock/cmd/redlock/internal/display"
	"github.com/quorumlock/redlock/cmd/redlock/internal/exit"
	"github.com/quorumlock/redlock/cmd/redlock/internal/input"
	"github.com/quorumlock/redlock/cmd/redlock/internal/masters"
)

type settings struct {
	masters *masters.Settings
	ttl     time.Duration
	watch   time.Duration
	user    string
	scan    bool
	json    bool

	readOnly bool
}

// Command returns redlock doctor.
func Command() *cli.Command {
	s := &settings{masters: &masters.Settings{}, ttl: 30 * time.Second, watch: 2 * time.Second}
	return &cli.Command{
		Name:        "doctor",
		Usage:       "check that the nodes are configured safely for locking",
		UsageText:   "redlock doctor [options]",
		Description: help,
		Flags: append(s.masters.Flags(),
			s.masters.RestartGuardFlag(),
			s.masters.LossGuardFlag(),
			input.Duration(&s.ttl, input.Spec{Name: "ttl", Env: "REDLOCK_TTL", Usage: "longest TTL that any client uses, as a `duration`"}),
			input.Duration(&s.watch, input.Spec{Name: "watch", Usage: "`duration` to sample the clocks"}),
			input.String(&s.user, input.Spec{Name: "doctor-user", Env: "REDLOCK_DOCTOR_USER", Usage: "`USER:PASSWORD` for reading server settings; :PASSWORD selects the default user"}),
			input.Bool(&s.scan, input.Spec{Name: "scan", Usage: "scan the prefix for keys without an expiry"}),
			input.Bool(&s.readOnly, input.Spec{Name: "read-only", Usage: "send no writes; skip the checks that need them"}),
			input.Bool(&s.json, input.Spec{Name: "json", Usage: "print the report as JSON"}),
		),
		Action: func(ctx context.Context, c *cli.Command) error { return s.run(ctx, c) },
	}
}

func (s *settings) run(ctx context.Context, c *cli.Command) error {
	if _, guard := s.masters.ShortestGuard(); guard > 0 && !c.IsSet("ttl") {
		s.ttl = guard
	}
	if err := s.validate(c.Args().Slice()); err != nil {
		return err
	}
	nodes, err := s.masters.Nodes()
	if err != nil {
		return err
	}
	f := read(ctx, s, nodes)
	found := judge(f)
	if s.json {
		err = printJSON(c.Root().Writer, f, found)
	} else {
		err = printText(c.Root().Writer, f, found)
	}
	if err != nil {
		return err
	}
	return verdict(f, found)
}

// validate checks the flags and arguments. Its errors never contain the value of -doctor-user.
func (s *settings) validate(args []string) error {
	user, password, _ := strings.Cut(s.user, ":")
	switch {
	case password == "" && user != "" && user != "default":
		// Without a password go-redis does not authenticate, and would read as the default user.
		return exit.Errorf(exit.Usage, "-doctor-user (REDLOCK_DOCTOR_USER) needs a colon and a password: use USER:PASSWORD, or :PASSWORD for the default user")
	case len(args) > 0:
		arg := args[0]
		if name, _, ok := strings.Cut(arg, ":"); ok && !strings.Contains(arg, "://") {
			arg = name + ":***" // possibly a misplaced USER:PASSWORD
		}
		return exit.Errorf(exit.Usage, "doctor takes no arguments, got %s: pass node URLs with -nodes", display.Value(arg))
	case s.ttl <= 0:
		return exit.Errorf(exit.Usage, "-ttl must be positive, got %v", s.ttl)
	case s.watch <= 0:
		return exit.Errorf(exit.Usage, "-watch must be positive, got %v", s.watch)
	default:
		return s.masters.CheckTTL(s.ttl)
	}
}

// verdict returns the exit status as an error. It has no message, as the report is already printed.
func verdict(f *fleet, found []finding) error {
	isSevere := func(x finding) bool { return x.Level == fail || x.Level == unknown }
	switch {
	case f.reachable() < f.quorum():
		return &exit.Error{Code: exit.NoQuorum, Err: errors.New("")}
	case slices.ContainsFunc(found, isSevere):
		return &exit.Error{Code: exit.Finding, Err: errors.New("")}
	default:
		return nil
	}
}
