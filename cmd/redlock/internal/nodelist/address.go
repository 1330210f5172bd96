package nodelist

import (
	"errors"
	"fmt"
	"net"
	"net/url"
	"regexp"
	"strconv"
	"strings"

	"github.com/quorumlock/redlock/internal/redisnode"
)

var (
	hasScheme   = regexp.MustCompile(`^\w+://`)
	assignment  = regexp.MustCompile(`^(export$|\w+=)`)
	hostAndPort = regexp.MustCompile(`^(\[[^\]]+\]|[\pL\pN._-]+):\d+(/\d*)?$`)
)

var errEncode = errors.New("percent-encode the password (/ is %2F, # is %23, ? is %3F, % is %25, comma is %2C, semicolon is %3B, space is %20) or pass it with -password-file")

// parseAddress parses a URL, or host:port. Without a scheme the port is required, so that
// a stray word, such as a heading, does not become a node.
func parseAddress(entry string) (Address, error) {
	bare := !hasScheme.MatchString(entry)
	switch {
	case assignment.MatchString(entry):
		return Address{}, errors.New("this is a variable assignment: give only the addresses")
	case bare && strings.Contains(entry, "@"):
		return Address{}, fmt.Errorf("an address with a password must start with redis:// or rediss://; if this is the end of a password, %w", errEncode)
	case bare && !hostAndPort.MatchString(entry):
		return Address{}, errors.New("not an address: write redis://HOST:PORT, rediss://HOST:PORT, unix:///PATH or HOST:PORT, and start comments with #")
	case bare:
		entry = "redis://" + entry
	}
	options, err := redisnode.ParseURL(entry)
	if _, query, _ := strings.Cut(entry, "?"); err == nil {
		if _, malformed := url.ParseQuery(query); malformed != nil { // go-redis would ignore it
			err = errors.New("has malformed options")
		}
	}
	if err != nil {
		return Address{}, explain(entry, err)
	}
	if _, port, err := net.SplitHostPort(options.Addr); err == nil && options.Network != "unix" {
		if n, err := strconv.ParseUint(port, 10, 16); err != nil || n == 0 {
			return Address{}, errors.New("the port must be from 1 to 65535")
		}
	}
	return Address{Options: options, Bare: bare}, nil
}

// explain names the likely cause of an error from ParseURL.
func explain(entry string, err error) error {
	_, rest, _ := strings.Cut(entry, "://")
	if at := strings.LastIndexByte(rest, '@'); at >= 0 {
		credentials := rest[:at]
		if _, err := url.Parse("redis://" + credentials + "@host"); err != nil || strings.ContainsAny(credentials, "/?#") {
			return fmt.Errorf("the password contains a character that is special in URLs: %w", errEncode)
		}
	}
	if strings.Contains(entry, "#") {
		return errors.New("the URL contains a #: put a space before a comment")
	}
	return fmt.Errorf("the address %w: write redis://[USER:PASSWORD@]HOST:PORT[/DB]", err)
}
