package app

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/urfave/cli/v3"

	"github.com/quorumlock/redlock/cmd/redlock/internal/display"
	"github.com/quorumlock/redlock/cmd/redlock/internal/exit"
	"github.com/quorumlock/redlock/cmd/redlock/internal/input"
	"github.com/quorumlock/redlock/internal/redis/nodelist"
)

// withHints returns a handler that adds suggestions to the usage errors of package cli, and then
// calls the next handler, if there is one.
func withHints(next cli.OnUsageErrorFunc) cli.OnUsageErrorFunc {
	return func(ctx context.Context, c *cli.Command, err error, isSubcommand bool) error {
		if !hasStatus(err) {
			_ = input.Parse(c) // the next handler may need the flags that were read before the error
			if name, ok := strings.CutPrefix(err.Error(), "flag provided but not defined: -"); ok {
				err = unknownFlag(c, name)
			}
			err = &exit.Error{Code: exit.Usage, Err: err}
		}
		if next == nil {
			return err
		}
		return next(ctx, c, err, isSubcommand)
	}
}

func hasStatus(err error) bool {
	var own *exit.Error
	return errors.As(err, &own)
}

func unknownFlag(c *cli.Command, name string) error {
	shown := display.Value("-" + name)
	if strings.Contains(name, " ") {
		return fmt.Errorf("unknown flag %s: a flag and its value must be separate arguments, or joined by =", shown)
	}
	for _, command := range c.Root().Commands {
		switch {
		case !slices.Contains(flagNames(command), name):
		case c == c.Root():
			return fmt.Errorf("flag %s must come after the command, as in: redlock %s -%s", shown, command.Name, name)
		default:
			return fmt.Errorf("flag %s belongs to redlock %s; see %s -h", shown, command.Name, c.FullName())
		}
	}
	return fmt.Errorf("unknown flag %s%s; see %s -h", shown, suggest("-", name, flagNames(c)), c.FullName())
}

func flagNames(c *cli.Command) (names []string) {
	for _, f := range c.VisibleFlags() {
		names = append(names, f.Names()...)
	}
	return names
}

func unknownCommand(root *cli.Command) error {
	var names []string
	for _, c := range root.VisibleCommands() {
		names = append(names, c.Name)
	}
	name := root.Args().First()
	return exit.Errorf(exit.Usage, "unknown command %s%s; see redlock -h", display.Value(name), suggest("", name, names))
}

// suggest returns a hint that names the candidate closest to the typed text, or "" if no candidate
// is close.
func suggest(prefix, typed string, candidates []string) string {
	flags := make([]cli.Flag, len(candidates))
	for i, name := range candidates {
		flags[i] = &cli.BoolFlag{Name: name}
	}
	typed = strings.ToLower(typed)
	closest := strings.TrimLeft(cli.SuggestFlag(flags, typed, true), "-")
	// SuggestFlag returns its best match however poor it is, so reject the match if it lacks more
	// than a third of the typed characters.
	foreign := strings.Map(func(r rune) rune {
		if strings.ContainsRune(closest, r) {
			return -1
		}
		return r
	}, typed)
	if closest == "" || 3*len(foreign) > len(typed) {
		return ""
	}
	return fmt.Sprintf(" (did you mean %s%s?)", prefix, closest)
}

// checkNoJobIgnored returns the final error when no command ran. Package cli reports success
// after it prints help or completions, even if the command line names a job, as in
// "redlock run -h HOST NAME JOB".
func checkNoJobIgnored(root *cli.Command, args []string, err error) error {
	switch ignored := namesJob(root, args); {
	case hasStatus(err):
		return err
	case ignored && args[len(args)-1] == completionFlag:
		return exit.Errorf(exit.Usage, "") // no message, because zsh would print it on every Tab
	case ignored:
		return exit.Errorf(exit.Usage, "the job was not run, because the command line asks for help")
	case err != nil:
		return exit.Errorf(exit.Usage, "%s", display.Text(nodelist.Redact(err.Error())))
	case hasHelpWithArgument(root):
		return exit.Errorf(exit.Usage, "-h asks for help and takes no value; use -nodes to name the servers")
	default:
		return nil
	}
}

// hasHelpWithArgument reports whether package cli has ignored an argument because of -h, which a user
// of redis-cli may take for the host.
func hasHelpWithArgument(c *cli.Command) bool {
	args := c.Args()
	if args == nil || !args.Present() {
		return false
	}
	if subcommand := c.Command(args.First()); subcommand != nil {
		return hasHelpWithArgument(subcommand)
	}
	return c.Bool("help")
}

// completionFlag is the last argument when a shell asks for completions.
const completionFlag = "--generate-shell-completion"

func namesJob(root *cli.Command, args []string) bool {
	at := 1 + slices.IndexFunc(args[1:], func(arg string) bool { return arg == "run" || arg == "once" })
	if at == 0 || at == len(args)-1 {
		return false
	}
	switch parsed := root.Command(args[at]).Args(); args[len(args)-1] {
	case "-h", "--h", "-help", "--help", completionFlag:
		return parsed != nil && parsed.Get(1) != ""
	default:
		return true
	}
}
