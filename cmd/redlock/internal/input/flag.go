// Package input reads the command's flags and environment variables.
//
// It removes what editors and env files add to a value, such as carriage returns, byte order
// marks and quotes. Where removing them could select a different lock, it rejects the value.
// Every error is a usage error that names the flag or variable.
package input

import (
	"cmp"
	"fmt"
	"os"
	"strings"

	"github.com/urfave/cli/v3"

	"github.com/quorumlock/redlock/cmd/redlock/internal/exit"
	"github.com/quorumlock/redlock/internal/tools/userinput"
)

// A Spec describes a flag.
type Spec struct {
	Name     string
	Alias    string // another name, or ""
	Env      string // the variable that applies if the flag is absent, or ""
	Usage    string // a word in backquotes names the value
	Default  string // describes the default in help
	Category string
}

// A Source is where a value came from. The zero Source means that the default applies.
type Source struct {
	Name string // such as "-ttl" or "REDLOCK_TTL"
	Flag bool   // the value is on the command line
}

// Errorf returns a usage error that starts with the source's name.
func (s Source) Errorf(format string, a ...any) error {
	return exit.Errorf(exit.Usage, "%s: %w", s.Name, fmt.Errorf(format, a...))
}

// A Flag is a [cli.Flag] that only collects text until [Parse] converts it. Errors from package
// cli would repeat the value, which may be a password.
type Flag struct {
	cli.StringFlag // provides help and completion

	env      string
	isSwitch bool     // it takes no value
	verbatim bool     // a variable that contains only white space still counts as set
	given    []string // the values on the command line
	convert  func(from Source, values []string) error
}

// Repeated returns a flag that passes all of its values, unchanged, to convert.
func Repeated(s Spec, convert func(from Source, values []string) error) *Flag {
	f := &Flag{env: s.Env, convert: convert}
	f.StringFlag = cli.StringFlag{Name: s.Name, Usage: s.Usage, DefaultText: s.Default, Category: s.Category}
	if s.Alias != "" {
		f.Aliases = []string{s.Alias}
	}
	if s.Env != "" {
		f.Sources = cli.EnvVars(s.Env)
	}
	return f
}

// Parse converts the flags of c. It returns the first error, but converts the remaining flags
// too, because flags such as -result say where to report that error.
func Parse(c *cli.Command) (err error) {
	for _, flag := range c.Flags {
		if f, ok := flag.(*Flag); ok && f.IsSet() {
			err = cmp.Or(err, f.convert(f.Lookup()))
		}
	}
	return err
}

// Lookup returns the source and the unconverted values of c's flag with the given name.
func Lookup(c *cli.Command, name string) (Source, []string) {
	for _, flag := range c.Flags {
		if f, ok := flag.(*Flag); ok && f.Name == name {
			return f.Lookup()
		}
	}
	return Source{}, nil
}

// CheckSwitches rejects "-fencing true NAME JOB", in which "true" would be the first argument.
func CheckSwitches(c *cli.Command) error {
	first := strings.ToLower(c.Args().First())
	for _, flag := range c.Flags {
		if f, ok := flag.(*Flag); ok && f.isSwitch && len(f.given) > 0 && (first == "true" || first == "false") {
			return exit.Errorf(exit.Usage, "-%s takes no separate value: write -%[1]s or -%[1]s=false", f.Name)
		}
	}
	return nil
}

// Lookup returns the values from the command line or, if there are none, from the environment.
// An empty variable counts as unset, even if a CRLF file has left a carriage return in it.
func (f *Flag) Lookup() (Source, []string) {
	if len(f.given) > 0 {
		return Source{Name: "-" + f.Name, Flag: true}, f.given
	}
	if value := os.Getenv(f.env); userinput.Clean(value) != "" || f.verbatim && value != "" {
		return Source{Name: f.env}, []string{value}
	}
	return Source{}, nil
}

// Set records a value from the command line.
func (f *Flag) Set(_, value string) error {
	f.given = append(f.given, value)
	return nil
}

// IsSet reports whether the command line or the environment has a value.
func (f *Flag) IsSet() bool {
	_, values := f.Lookup()
	return len(values) > 0
}

// PostParse does nothing, because [Parse] reads the environment.
func (*Flag) PostParse() error { return nil }

// IsBoolFlag reports whether the flag takes no value.
func (f *Flag) IsBoolFlag() bool { return f.isSwitch }

// TakesValue reports whether the flag takes a value.
func (f *Flag) TakesValue() bool { return !f.isSwitch }

// String returns the flag's line in help.
func (f *Flag) String() string { return cli.FlagStringer(f) }
