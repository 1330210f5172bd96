package masters

import (
	"strings"

	"github.com/quorumlock/redlock/cmd/redlock/internal/display"
)

// secretNodes stands for a value of -nodes that has a password. The shell refuses to run the command
// until the variable is set, whereas a command without -nodes could reach other nodes.
const secretNodes = `"${NODES:?set it to the value of -nodes}"`

// CommandLine returns a bash command that runs a command of redlock on the same keys as s. Every
// message that suggests a command line gets it here. The name may be empty, and the flags must
// already be quoted for the shell.
//
// The result repeats the connection flags of this invocation, without any password. Of the settings
// in the environment, it has only the prefix, because a command without the prefix would succeed
// and do nothing.
func (s *Settings) CommandLine(command, name string, flags ...string) string {
	words := []string{"redlock", command}
	looksLikeFlag := strings.HasPrefix(strings.TrimSpace(name), "-") // the flag parser ignores leading space
	if name != "" && !looksLikeFlag {
		words = append(words, display.ShellWord(name))
	}
	words = append(words, flags...)
	words = append(words, s.connectionWords()...)
	if looksLikeFlag {
		words = append(words, "--", display.ShellWord(name))
	}
	return strings.Join(words, " ")
}

func (s *Settings) connectionWords() (words []string) {
	hasPrefix := false
	for _, f := range s.connection {
		values := f.Given()
		if f.Name == "nodes" && strings.Contains(strings.Join(values, ""), "@") {
			words = append(words, "-nodes", secretNodes)
			continue
		}
		for _, value := range values {
			words = append(words, "-"+f.Name, display.ShellWord(value))
			hasPrefix = hasPrefix || f.Name == "prefix"
		}
	}
	if s.Prefix != "" && !hasPrefix {
		words = append(words, "-prefix", display.ShellWord(s.Prefix))
	}
	return words
}
