package nodelist

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/url"
	"regexp"
	"strconv"
	"strings"

	"github.com/redis/go-redis/v9"
)

// An Address is one entry of a list.
type Address struct {
	*redis.Options // for a Sentinel group, the master's options with the first Sentinel's Addr

	URL      string // always has a scheme, and may contain a password
	Position string // such as "line 2" or "address 3"
	Bare     bool   // it was written as host:port, without a scheme

	Seeds  []string                            // the listed servers of a Cluster, or the listed Sentinels
	TLSFor func(serverName string) *tls.Config // if set, it replaces TLSConfig in Server

	MasterName      string         // empty unless the address is a Sentinel group
	SentinelOptions *redis.Options // the login and the timeouts for the Sentinels of that group

	// Customize, if set, returns the final options for each server of a Cluster.
	Customize func(*redis.Options) *redis.Options
}

var (
	hasScheme   = regexp.MustCompile(`^` + anyScheme)
	secondURL   = regexp.MustCompile(`:/.*` + redisScheme)
	validHost   = lazily(`^(\[.+\]|([\pL\pN_][\pL\pM\pN_-]*\.?)+)$`)
	withOptions = regexp.MustCompile(`^[\w.-]+:\d+[/\d]*[?&]`)
	assignment  = regexp.MustCompile(`^(export$|\w+=)`)
	hostAndPort = lazily(`^(\[[^\]]+\]|[\pL\pN._-]+):\d+(/\d*)?$`)
)

// ErrEncode ends the errors that a special character in a password can cause.
var ErrEncode = errors.New("percent-encode the password (/ is %2F, # is %23, ? is %3F, & is %26, % is %25, comma is %2C, semicolon is %3B, space is %20)")

// parseAddress parses a URL, or host:port. Without a scheme the port is required, so that
// a stray word, such as a heading, does not become a node.
func parseAddress(entry string) (Address, error) {
	bare := !hasScheme.MatchString(entry)
	switch {
	case assignment.MatchString(entry):
		return Address{}, errors.New("this is a variable assignment: give only the addresses")
	case entry == "---":
		return Address{}, errors.New("a second YAML document starts here: give only one list")
	case bare && strings.HasSuffix(entry, ":"):
		return Address{}, errors.New("not an address: the port is missing, or this is a YAML key, which is allowed only once, before the list")
	case bare && withOptions.MatchString(entry):
		return Address{}, errors.New("an address with options is one URL, with addr= for each further server: for a Sentinel group, " + sentinelAdvice)
	case bare && strings.Contains(entry, "@"):
		return Address{}, fmt.Errorf("an address with a password must start with redis:// or rediss://; if this is the end of a password, %w", ErrEncode)
	case bare && !hostAndPort().MatchString(entry):
		return Address{}, errors.New("not an address: write redis://HOST:PORT, rediss://HOST:PORT, unix:///PATH or HOST:PORT; in a file, start comments with #")
	case secondURL.MatchString(entry) && !strings.Contains(entry, "addr=redis"): // parseURL explains that mistake
		return Address{}, errors.New("two URLs run together: separate them with a comma")
	case bare:
		entry = "redis://" + entry
	}
	a, err := parseURL(entry)
	if err != nil {
		return Address{}, explain(entry, err)
	}
	a.URL, a.Bare = entry, bare
	return *a, nil
}

var errRefusedByGoRedis = errors.New("has a path that is not a database number, or an option that go-redis does not know")

// parseURL is redis.ParseURL with the schemes of Valkey and the options of a Cluster or a Sentinel
// group. It rejects the parts of a URL that go-redis would ignore or guess, and its errors hold
// nothing of the URL.
func parseURL(s string) (*Address, error) {
	u, err := url.Parse(s)
	if err != nil {
		return nil, errors.New("does not parse as a URL")
	}
	if strings.Contains(s, "#") { // the text before the # would be parsed as the host
		return nil, errors.New("has a #, which a password needs as %23")
	}
	switch u.Scheme {
	case "valkey", "valkeys":
		return parseURL("redis" + s[len("valkey"):])
	case "redis", "rediss":
		if err := checkHost(u); err != nil {
			return nil, err
		}
	case "unix":
		if u.Host != "" && u.Host != "localhost" || strings.Trim(u.Path, "/ ") == "" {
			return nil, errors.New("needs three slashes before the socket's path, as in unix:///run/redis.sock")
		}
	default:
		return nil, errors.New("has a scheme other than redis, rediss, valkey, valkeys and unix")
	}
	query, err := url.ParseQuery(u.RawQuery)
	if err != nil {
		return nil, errors.New("has malformed options")
	}
	if query.Has("master_name") {
		return parseGroup(u, query)
	}
	isCluster, seeds, err := cutCluster(query)
	if err != nil {
		return nil, err
	}
	base, _, _ := strings.Cut(s, "?")
	opt, err := redis.ParseURL(base + "?" + query.Encode())
	if err != nil {
		return nil, errRefusedByGoRedis
	}
	if u.Scheme != "unix" && u.Port() == "" { // go-redis v9.16 keeps the brackets of an IPv6 address as part of it
		opt.Addr = net.JoinHostPort(u.Hostname(), "6379")
	}
	switch {
	case !isCluster:
		return &Address{Options: opt}, nil
	case opt.DB != 0 || u.Scheme == "unix":
		return nil, optionError{errors.New("a Cluster has only database 0 and no socket path: write redis://HOST:PORT?cluster=true")}
	default:
		return &Address{Options: opt, Seeds: append([]string{opt.Addr}, seeds...)}, nil
	}
}

// checkHost rejects a host or port that results from an unset or unexpanded variable.
func checkHost(u *url.URL) error {
	host, hasPort := strings.CutSuffix(u.Host, ":"+u.Port())
	port, err := strconv.ParseUint(u.Port(), 10, 16)
	switch {
	case u.Hostname() == "":
		return errors.New("has no host, perhaps because a variable is unset")
	case !validHost().MatchString(host):
		return errors.New("has an invalid host, such as an unexpanded variable or an IPv6 address without brackets")
	case hasPort && (err != nil || port == 0):
		return errors.New("has a port that is empty or not from 1 to 65535")
	}
	return nil
}
