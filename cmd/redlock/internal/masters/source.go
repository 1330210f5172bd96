package masters

import (
	"os"
	"runtime"
	"slices"
	"strings"

	"github.com/quorumlock/redlock/cmd/redlock/internal/exit"
)

// The variables that name the masters.
const (
	nodesVariable = "REDLOCK_NODES"
	fileVariable  = "REDLOCK_NODES_FILE"
)

// source returns the URLs of the masters, or the file that has them. A flag goes before the
// environment.
func (s *Settings) source() (urls, file string, err error) {
	urlsAreSet, fileIsSet := s.URLs == os.Getenv(nodesVariable), s.File == os.Getenv(fileVariable)
	switch {
	case s.URLs == "" || s.File == "":
		return s.URLs, s.File, nil
	case urlsAreSet == fileIsSet:
		return "", "", exit.Errorf(exit.Usage, "-nodes and -nodes-file: want one of them")
	case urlsAreSet:
		return "", s.File, nil
	default:
		return s.URLs, "", nil
	}
}

func (s *Settings) urls() ([]string, error) {
	text, file, err := s.source()
	if err != nil {
		return nil, err
	}
	separator := ","
	if file != "" {
		content, err := os.ReadFile(file)
		if err != nil {
			return nil, exit.Errorf(exit.Usage, "-nodes-file: %w", err)
		}
		text, separator = string(content), "\n"
	}
	var urls []string
	for _, line := range strings.Split(text, separator) {
		if line = strings.TrimSpace(line); line != "" && !strings.HasPrefix(line, "#") {
			urls = append(urls, line)
		}
	}
	if len(urls) == 0 {
		return nil, exit.Errorf(exit.Usage, "no masters: set -nodes, REDLOCK_NODES or -nodes-file")
	}
	return urls, nil
}

// Exposed says how every user of this machine can learn the passwords of the masters, or
// returns "".
func (s *Settings) Exposed() string {
	urls, err := s.urls()
	hasPassword := func(url string) bool { return strings.Contains(url, "@") }
	if err != nil || !slices.ContainsFunc(urls, hasPassword) {
		return ""
	}
	_, file, _ := s.source() // no error: there are URLs
	// Windows reports every file as world-readable, whatever its access control list says.
	if info, err := os.Stat(file); err == nil && runtime.GOOS != "windows" && info.Mode()&0o004 != 0 {
		return "everybody on this machine may read " + file + ", which has passwords"
	}
	if file == "" && s.URLs != os.Getenv(nodesVariable) {
		return "passwords are among the arguments of this command, which ps shows to everybody on this machine"
	}
	return ""
}
