package masters

import (
	"fmt"
	"slices"
	"strings"

	"github.com/quorumlock/redlock/internal/quote"
	"github.com/quorumlock/redlock/internal/redis/nodelist"
	"github.com/quorumlock/redlock/internal/tools/userinput"
)

// CommandLine returns a redlock command line for bash that uses the same nodes and prefix as s.
// Every message that suggests a command line builds it here. The name may be empty, and the flags
// must already be quoted for the shell.
//
// The result repeats the connection settings of this invocation as flags, because the user may paste
// it into a shell that has the variables of another installation. It omits REDLOCK_NODES if that
// contains a password, so it can still reach the wrong nodes. A command that deletes something must
// therefore include -token, which matches no key of another installation.
func (s *Settings) CommandLine(command, name string, flags ...string) string {
	words := []string{"redlock", command}
	looksLikeFlag := strings.HasPrefix(strings.TrimSpace(name), "-") // the flag parser ignores leading space
	if name != "" && !looksLikeFlag {
		words = append(words, quote.ShellWord(name))
	}
	words = append(words, flags...)
	words = append(words, s.connectionWords()...)
	if looksLikeFlag {
		words = append(words, "--", quote.ShellWord(name))
	}
	return strings.Join(words, " ")
}

func (s *Settings) connectionWords() (words []string) {
	for _, f := range s.connection {
		from, values := f.Lookup()
		namesNodes := f.Name == "nodes" || f.Name == "nodes-file"
		cannotRepeat := slices.ContainsFunc(values, func(value string) bool { return s.cannotRepeat(f.Name, value) })

		switch {
		case namesNodes && from != s.nodeSource().Source:
			// The other setting overrides this one.
		case cannotRepeat && from.Flag:
			words = append(words, "-"+f.Name, placeholder(f.Name))
		case cannotRepeat:
			// The shell probably has the variable too, and ps would show the value of a flag.
		default:
			for _, value := range values {
				words = append(words, "-"+f.Name, quote.ShellWord(value))
			}
		}
	}
	return words
}

// cannotRepeat reports whether a flag's value has a password, or names a pipe that has been read.
func (s *Settings) cannotRepeat(flag, value string) bool {
	_, isPipe := s.files.streams[userinput.Clean(value)]
	return isPipe || flag == "nodes" && nodelist.HasCredentials(value)
}

// placeholder returns a variable that stands for a flag's value. The shell refuses to run the command
// until the variable is set, whereas a command without the flag could reach other nodes.
func placeholder(flag string) string {
	variable := strings.ToUpper(strings.ReplaceAll(flag, "-", "_"))
	return fmt.Sprintf(`"${%s:?set it to the value of -%s}"`, variable, flag)
}
