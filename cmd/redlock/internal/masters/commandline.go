package masters

import (
	"fmt"
	"slices"
	"strings"

	"github.com/quorumlock/redlock/cmd/redlock/internal/display"
	"github.com/quorumlock/redlock/cmd/redlock/internal/input"
)

// CommandLine returns a redlock command line for bash that uses the same nodes and prefix as s.
// Every message that suggests a command line builds it here. The name may be empty, and the flags
// must already be quoted for the shell.
//
// The result repeats the connection flags of this invocation, without any password. It omits
// settings from the environment except the prefix, because a command without the prefix would
// succeed and do nothing.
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
		if slices.ContainsFunc(values, func(value string) bool { return s.cannotRepeat(f.Name, value) }) {
			words = append(words, "-"+f.Name, placeholder(f.Name))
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

// cannotRepeat reports whether a flag's value has a password, or names a pipe that has been read.
func (s *Settings) cannotRepeat(flag, value string) bool {
	_, isPipe := s.files.streams[input.Clean(value)]
	return isPipe || flag == "nodes" && strings.Contains(value, "@")
}

// placeholder returns a variable that stands for a flag's value. The shell refuses to run the command
// until the variable is set, whereas a command without the flag could reach other nodes.
func placeholder(flag string) string {
	variable := strings.ToUpper(strings.ReplaceAll(flag, "-", "_"))
	return fmt.Sprintf(`"${%s:?set it to the value of -%s}"`, variable, flag)
}
