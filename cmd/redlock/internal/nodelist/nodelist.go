// Package nodelist parses lists of Redis addresses.
//
// Commas, semicolons, spaces and newlines separate addresses. A list may have comments, quotes,
// YAML bullets or JSON brackets. Errors give the position of an address and never its text,
// which may contain a password.
package nodelist

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/redis/go-redis/v9"

	"github.com/quorumlock/redlock"
)

// An Address is one entry of a list.
type Address struct {
	*redis.Options
	Position string // such as "line 2" or "address 3"
	Bare     bool   // it was written as host:port, without a scheme
}

// A Syntax holds the rules that differ between a file and the value of a flag or variable.
type Syntax struct {
	numberLines bool
	comment     *regexp.Regexp
	credentials *regexp.Regexp // the start of a URL, in which separators do not count
}

var (
	// File allows commas in comments and passwords, because lines separate the addresses.
	File = Syntax{true, regexp.MustCompile(`^#.*`), regexp.MustCompile(`^["']?\w+://([^\s/]*)@`)}

	// Inline always splits at commas.
	Inline = Syntax{false, regexp.MustCompile(`^#[^,]*`), regexp.MustCompile(`^["']?\w+://([^\s/,]*)@`)}
)

const gap = `\s\pZ\p{Cf}` // white space and invisible characters

var (
	jsonArray  = regexp.MustCompile(`(?s)^(\s*)\[(\s*(?:["']|\w+://).*)\]\s*$`)
	bullet     = regexp.MustCompile(`^\s*-\s`)
	separators = regexp.MustCompile(`^[,;` + gap + `]+`)
	addressEnd = regexp.MustCompile(`[,;` + gap + `]`)

	// The path of a Unix socket may contain spaces.
	socket    = regexp.MustCompile(`^["']?unix://`)
	socketEnd = regexp.MustCompile(`[` + gap + `]*,|[;` + gap + `]+(#|["']?\w+://|$)`)

	atHostPort = regexp.MustCompile(`@[^\s,]+:\d`)

	// twoAddresses matches credentials that can also be read as an address and a separator.
	twoAddresses = regexp.MustCompile(`^[^:]*[,;]|:\d+["']?[,;]|@.*[,;]`)
)

// Parse returns the addresses in text, which may be none.
func (s Syntax) Parse(text string) ([]Address, error) {
	var all []Address
	lines := strings.Split(jsonArray.ReplaceAllString(text, "$1$2"), "\n")
	for i, line := range lines {
		entries := s.split(bullet.ReplaceAllString(line, ""))
		for j, entry := range entries {
			position := s.position(i, j, len(entries), len(all))
			if len(all) == redlock.MaxNodes {
				return nil, fmt.Errorf("%s: too many nodes: the limit is %d, and 3 or 5 are usual", position, redlock.MaxNodes)
			}
			address, err := s.parseEntry(entry, entries[j+1:])
			if err != nil {
				return nil, fmt.Errorf("%s: %w", position, err)
			}
			address.Position = position
			all = append(all, address)
		}
	}
	return all, nil
}

func (s Syntax) position(line, inLine, ofLine, inList int) string {
	switch {
	case !s.numberLines:
		return fmt.Sprintf("address %d", inList+1)
	case ofLine == 1:
		return fmt.Sprintf("line %d", line+1)
	default:
		return fmt.Sprintf("line %d, entry %d", line+1, inLine+1)
	}
}

// split returns the entries of a line, without comments and quotes. It stops once there are
// more entries than a list may have.
func (s Syntax) split(line string) (entries []string) {
	for len(entries) <= redlock.MaxNodes {
		if line = line[len(separators.FindString(line)):]; line == "" {
			break
		}
		if comment := s.comment.FindString(line); comment != "" && (len(entries) == 0 || !endsPassword(line)) {
			line = line[len(comment):]
			continue
		}
		length := s.entryLength(line)
		if entry := strings.Trim(line[:length], `"'“”‘’`); entry != "" {
			entries = append(entries, entry)
		}
		line = line[length:]
	}
	return entries
}

// endsPassword reports whether comment may really be the end of a URL whose password
// contains a separator followed by "#".
func endsPassword(comment string) bool {
	beforeNextURL, _, _ := strings.Cut(comment, "://")
	return atHostPort.MatchString(beforeNextURL)
}

func (s Syntax) entryLength(line string) int {
	end, skipped := addressEnd, len(s.credentials.FindString(line))
	if socket.MatchString(line) {
		end = socketEnd
	}
	if at := end.FindStringIndex(line[skipped:]); at != nil {
		return skipped + at[0]
	}
	return len(line)
}

// parseEntry parses one entry. It checks the following entries on the line to detect
// a password that was split at a separator.
func (s Syntax) parseEntry(entry string, following []string) (Address, error) {
	if match := s.credentials.FindStringSubmatch(entry); match != nil && twoAddresses.MatchString(match[1]) {
		return Address{}, fmt.Errorf("this could be one address or two: start every address with redis://, or %w", errEncode)
	}
	for _, next := range following {
		if !hasScheme.MatchString(entry) || hasScheme.MatchString(next) {
			break
		}
		if strings.Contains(next, "@") {
			return Address{}, fmt.Errorf("the password contains a separator, or the next address lacks redis://: %w", errEncode)
		}
	}
	return parseAddress(entry)
}
