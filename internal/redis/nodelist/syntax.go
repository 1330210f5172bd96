package nodelist

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"unicode/utf8"

	"github.com/quorumlock/redlock/quorum"
)

const (
	gap     = `\s\pZ\p{Cf}` // white space and invisible characters
	lineEnd = `[ \t]*(?:#.*)?\n`

	anyScheme   = `(?:[\w+-]+://|(?i:unix):/)`
	redisScheme = `(?i:rediss?|valkeys?|unix)://`

	// anyAddress matches the start of an address in free text, but not a time or a link.
	anyAddress = `["']?(?:` + redisScheme + `|[^\s,;/]*[\pL.\]][^\s,;/]*:\d)`
)

var (
	lineBreak  = regexp.MustCompile(`\r*\n|\r`)
	padded     = regexp.MustCompile(`(?s)^([` + gap + `]*)(.*?)[` + gap + `]*$`)
	quotedList = regexp.MustCompile(`(?s)^(\s*)(?:"([^"]*|\[.*\])"|'([^']*|\[.*\])')$`)
	jsonArray  = regexp.MustCompile(`(?s)^(\s*)\[(\s*(?:["']|\w+://|[\w.-]+:\d+\s*,).*)\]\s*$`)
	bullet     = regexp.MustCompile(`^\s*-(\s|$)`)
	separators = regexp.MustCompile(`^[,;` + gap + `]+`)
	addressEnd = regexp.MustCompile(`[,;` + gap + `]`)

	// A YAML key must be followed by a list, because "host:" is also an address without its port.
	yamlStart = regexp.MustCompile(`^((?:` + lineEnd + `)*(?:---` + lineEnd + `)?(?:` + lineEnd + `)*)`)
	yamlKey   = regexp.MustCompile(`^(\s*["']?[\w.-]+["']?:\s(?:` + lineEnd + `)*)\s*(?:-\s|\[[^\]]*(?:["',]|://))`)
	yamlEnd   = regexp.MustCompile(`\n\.\.\.\s*$`)

	// The path of a Unix socket may contain spaces and semicolons, unless an address may follow.
	socket    = regexp.MustCompile(`^["']?(?i:unix):/`)
	socketEnd = regexp.MustCompile(`[;` + gap + `]*,|[;` + gap + `]+(["'#/]|[^/;,` + gap + `]*[:@]|$)`)

	// credentials matches the start of a URL, in which separators do not count.
	credentials = regexp.MustCompile(`^["']?[\w+-]+://([^\s/?]*)@`)

	// twoAddresses matches credentials that can also be read as an address and a separator. A
	// semicolon is common in passwords, so it needs more evidence than a comma.
	twoAddresses = regexp.MustCompile(strings.Join([]string{
		`^[^:]*[,;]`,                          // host,
		`(^[^:]+:\d+|@[\w.:-]+)["']?(,|;.*:)`, // host:1, or password@host;user:
		`@[\w.-]*:\d+["']?;`,                  // password@host:1;
	}, "|"))

	atHostPort = regexp.MustCompile(`@[^\s,]+:\d`)

	// These match a comment that may have swallowed the rest of a list, because the lines of the
	// list were joined, or because the list continues on the comment's line.
	joinedLines   = lazily(`[\s,;]` + anyAddress)
	continuedList = lazily(`[,;]\s*` + anyAddress)
)

var errHiddenAddress = errors.New("the list contains a # that hides an address, so a node may be missing: remove the comment, or put it on a line of its own")

// trim removes the white space around text, and keeps the line numbers.
func trim(text string) string {
	match := padded.FindStringSubmatch(text)
	return strings.Repeat("\n", strings.Count(match[1], "\n")) + match[2]
}

// unwrap removes the YAML or JSON around a list, and keeps the line numbers.
func unwrap(text string) string {
	for _, header := range []*regexp.Regexp{yamlStart, yamlKey} {
		if match := header.FindStringSubmatch(text); match != nil {
			text = strings.Repeat("\n", strings.Count(match[1], "\n")) + text[len(match[1]):]
		}
	}
	return jsonArray.ReplaceAllString(yamlEnd.ReplaceAllString(text, ""), "$1$2")
}

// parse parses text, which was joined from the given number of slice elements, or from none.
func parse(text string, isFile bool, elements int) ([]Address, error) {
	text = strings.ReplaceAll(text, `\u0026`, "&") // as the JSON encoders of Go and Helm write it
	text = trim(lineBreak.ReplaceAllString(text, "\n"))
	text = trim(quotedList.ReplaceAllString(text, "$1$2$3"))
	s := scanner{oneLine: !strings.Contains(strings.TrimSpace(text), "\n"), joined: elements > 1}
	s.inline = s.oneLine && !isFile
	var all []Address
	for i, line := range strings.Split(unwrap(text), "\n") {
		entries := s.split(line)
		for j, entry := range entries {
			position := s.position(i, j, len(entries), len(all), elements)
			if len(all) == quorum.MaxVoters {
				return nil, fmt.Errorf("%s: too many nodes: the limit is %d, and 3 or 5 are usual", position, quorum.MaxVoters)
			}
			address, err := parseEntry(entry, entries[j+1:])
			if err != nil {
				return nil, fmt.Errorf("%s: %w", position, err)
			}
			address.Position = position
			all = append(all, address)
		}
		if s.missing != nil && s.inline {
			return nil, s.missing
		} else if s.missing != nil {
			return nil, fmt.Errorf("line %d: %w", i+1, s.missing)
		}
	}
	return all, nil
}

func (s *scanner) position(line, inLine, ofLine, inList, elements int) string {
	switch {
	case inList < elements:
		return elementPosition(inList, elements)
	case s.inline:
		return fmt.Sprintf("address %d", inList+1)
	case ofLine == 1:
		return fmt.Sprintf("line %d", line+1)
	default:
		return fmt.Sprintf("line %d, entry %d", line+1, inLine+1)
	}
}

func elementPosition(index, elements int) string {
	return fmt.Sprintf("URL %d of %d (not shown, it may hold a password)", index+1, elements)
}

// A scanner splits the lines of one list, and notices where an entry is missing.
type scanner struct {
	oneLine bool  // the list has one line
	inline  bool  // that line is not from a file, so a comma ends a comment
	joined  bool  // some commas stand for the boundaries of slice elements
	filled  bool  // there was an entry since the last comma or semicolon
	missing error // why a node may be missing, or nil
}

// split returns the entries of a line, without comments and quotes. It stops once there are
// more entries than a list may have.
func (s *scanner) split(line string) (entries []string) {
	marker := bullet.FindString(line)
	mayDisable := !s.joined && strings.HasPrefix(strings.TrimSpace(line), "#") // a list that is commented out
	line = s.skipSeparators(line[len(marker):])
	for line != "" && len(entries) <= quorum.MaxVoters {
		comment := s.comment(line)
		length := len(comment)
		switch {
		case comment == "" || len(entries) > 0 && endsPassword(line):
			length = entryLength(line)
			if entry := strings.Trim(line[:length], `"'“”‘’`); entry != "" {
				entries, s.filled = append(entries, entry), true
			} else if utf8.RuneCountInString(line[:length]) > 1 { // a pair of quotes
				s.missing = ErrEmptyEntry
			}
		case s.oneLine && joinedLines().MatchString(comment), !mayDisable && continuedList().MatchString(comment):
			s.missing = errHiddenAddress
		case s.inline: // the comment may replace an entry
			s.filled = true
		}
		line = s.skipSeparators(line[length:])
	}
	if marker != "" && len(entries) == 0 {
		s.missing = ErrEmptyEntry
	}
	return entries
}

// comment returns the comment at the start of line, or "".
func (s *scanner) comment(line string) string {
	if !strings.HasPrefix(line, "#") {
		return ""
	}
	if s.inline {
		line, _, _ = strings.Cut(line, ",")
	}
	return line
}

func (s *scanner) skipSeparators(line string) string {
	skipped := separators.FindString(line)
	for _, r := range skipped {
		if r == ',' || r == ';' {
			if !s.filled {
				s.missing = ErrEmptyEntry
			}
			s.filled = false
		}
	}
	return line[len(skipped):]
}

// endsPassword reports whether comment may really be the end of a URL whose password
// contains a separator followed by "#".
func endsPassword(comment string) bool {
	beforeNextURL, _, _ := strings.Cut(comment, "://")
	return atHostPort.MatchString(beforeNextURL)
}

func entryLength(line string) int {
	end, skipped := addressEnd, len(credentials.FindString(line))
	if socket.MatchString(line) {
		end = socketEnd
	}
	if at := end.FindStringIndex(line[skipped:]); at != nil {
		return skipped + at[0]
	}
	return len(line)
}

// parseEntry parses one entry. It checks the following entries on the line to detect
// a connection string, or a password that was split at a separator.
func parseEntry(entry string, following []string) (Address, error) {
	if connectionOption.MatchString(entry) || slices.ContainsFunc(following, connectionOption.MatchString) {
		return Address{}, errConnectionString
	}
	if match := credentials.FindStringSubmatch(entry); match != nil && twoAddresses.MatchString(match[1]) {
		return Address{}, fmt.Errorf("this could be one address or two: start every address with redis://, or %w", ErrEncode)
	}
	for _, next := range following {
		if !hasScheme.MatchString(entry) || hasScheme.MatchString(next) {
			break
		}
		if strings.Contains(next, "@") {
			return Address{}, fmt.Errorf("the password contains a separator, or the next address lacks redis://: %w", ErrEncode)
		}
	}
	return parseAddress(entry)
}

// lazily compiles a pattern on its first use. Classes such as \pL would slow every program's start.
func lazily(pattern string) func() *regexp.Regexp {
	return sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(pattern) })
}
