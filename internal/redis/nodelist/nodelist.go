// Package nodelist parses lists of Redis addresses for the library and all commands.
//
// Commas, semicolons, spaces and newlines separate addresses. A list may have comments and quotes,
// or be a JSON array or a YAML list. A list that may have lost a node is an error. Errors give the
// position of an address and never its text, which may contain a password.
package nodelist

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/redis/go-redis/v9"
)

// ErrEmptyEntry reports a gap in a list. One trailing comma is not a gap: it can hide only one
// node, and every majority of the remaining nodes overlaps every majority of all nodes.
var ErrEmptyEntry = errors.New("the list has an empty entry, so a node may be missing: check for an unset variable, or remove the entry")

// ParseFile parses the content of a file.
func ParseFile(text string) ([]Address, error) { return parse(text, true, 0) }

// ParseValue parses the value of a flag or variable. It differs from [ParseFile] only if the value
// has one line: a comment then ends at the next comma.
func ParseValue(text string) ([]Address, error) { return parse(text, false, 0) }

// ParseSlice parses a slice of addresses, or a value that was split at its commas.
func ParseSlice(elements []string) ([]Address, error) {
	escaped := make([]string, len(elements))
	for i, element := range elements {
		if _, comment, _ := strings.Cut(element, "#"); len(elements) > 1 && strings.Contains(comment, ",") {
			// Once the elements are joined, the rest of the comment would be read as addresses.
			return nil, fmt.Errorf("%s: the address contains a #: remove the comment, or %w", elementPosition(i, len(elements)), ErrEncode)
		}
		// The addresses keep substrings, and Join does not copy a single element.
		escaped[i] = escapeCommas(strings.Clone(element))
	}
	addresses, err := parse(strings.Join(escaped, ","), false, len(elements))
	if err != nil {
		return nil, err
	}
	return addresses, cmp.Or(CheckSchemes(addresses, false), CheckGroups(addresses))
}

// ParseServers is like [ParseSlice], but rejects a Cluster and a Sentinel group.
func ParseServers(elements []string) ([]Address, error) {
	addresses, err := ParseSlice(elements)
	if err != nil {
		return nil, err
	}
	for _, a := range addresses {
		switch {
		case a.IsCluster():
			return nil, fmt.Errorf("%s: this command needs standalone servers, and does not support cluster=true", a.Position)
		case a.IsGroup():
			return nil, fmt.Errorf("%s: this command needs standalone servers, and does not support a Sentinel group", a.Position)
		}
	}
	return addresses, nil
}

// Options is like [ParseServers], but returns only the options.
func Options(elements []string) ([]*redis.Options, error) {
	addresses, err := ParseServers(elements)
	if err != nil {
		return nil, err
	}
	nodes := make([]*redis.Options, len(addresses))
	for i, a := range addresses {
		nodes[i] = a.Options
	}
	return nodes, nil
}

// listComma matches a comma that ends a list, or that another address may follow.
var listComma = regexp.MustCompile(`,(;*$|[/"` + gap + `]|[^/@]*:)`)

// escapeCommas keeps an element whole if it is one URL with commas in its password, path or options.
func escapeCommas(element string) string {
	if _, err := parseURL(element); err != nil || listComma.MatchString(element) {
		return element
	}
	return strings.ReplaceAll(element, ",", "%2C")
}

// CheckSchemes rejects host:port, which means plaintext, if wantsTLS is set or another address uses TLS.
func CheckSchemes(addresses []Address, wantsTLS bool) error {
	wantsTLS = wantsTLS || slices.ContainsFunc(addresses, func(a Address) bool { return a.TLSConfig != nil })
	for _, a := range addresses {
		if a.Bare && wantsTLS {
			return fmt.Errorf("%s: the address has no scheme, but TLS is configured: start it with rediss:// for TLS or redis:// for plaintext", a.Position)
		}
	}
	return nil
}
