package nodelist

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"
)

// sentinelTimeout is the default for dial_timeout and read_timeout. With the defaults of go-redis,
// a client would wait over half a minute for a dead Sentinel before it asked another.
const sentinelTimeout = 500 * time.Millisecond

// plusInPassword matches a query whose password has a plus sign, which a query decodes as a space.
var plusInPassword = regexp.MustCompile(`(^|&)password=[^&]*\+`)

// IsGroup reports whether a stands for a Sentinel group.
func (a Address) IsGroup() bool { return a.MasterName != "" }

// parseGroup parses a URL that has the option master_name=.
func parseGroup(u *url.URL, query url.Values) (*Address, error) {
	if err := checkGroupOptions(u, query); err != nil {
		return nil, optionError{err}
	}

	plain := *u
	query.Del("cluster") // go-redis does not know cluster=false
	plain.RawQuery = query.Encode()
	opt, err := redis.ParseFailoverURL(plain.String())
	switch {
	case err != nil:
		return nil, errRefusedByGoRedis
	case opt.ReplicaOnly || opt.RouteByLatency || opt.RouteRandomly:
		return nil, optionError{errors.New("locks need the master: remove replica_only=, route_by_latency= and route_randomly=")}
	}

	master := &redis.Options{
		Addr:              opt.SentinelAddrs[0],
		TLSConfig:         opt.TLSConfig,
		Protocol:          opt.Protocol,
		Username:          opt.Username,
		Password:          opt.Password,
		AuthEmptyPassword: opt.AuthEmptyPassword,
		DB:                opt.DB,
		ClientName:        opt.ClientName,
	}
	sentinels := &redis.Options{
		Username:          opt.SentinelUsername,
		Password:          opt.SentinelPassword,
		AuthEmptyPassword: opt.SentinelAuthEmptyPassword,
		DialTimeout:       cmp.Or(max(opt.DialTimeout, 0), sentinelTimeout), // a negative value would mean no limit
		ReadTimeout:       cmp.Or(max(opt.ReadTimeout, 0), sentinelTimeout),
	}
	return &Address{Options: master, Seeds: opt.SentinelAddrs, MasterName: opt.MasterName, SentinelOptions: sentinels}, nil
}

// checkGroupOptions rejects the mistakes that redis.ParseFailoverURL would accept, or would report
// with a part of the URL.
func checkGroupOptions(u *url.URL, query url.Values) error {
	names := query["master_name"]
	switch {
	case u.Scheme == "unix":
		return errors.New("a Sentinel group has no socket path: " + sentinelAdvice)
	case len(names) > 1 || names[0] == "":
		return errors.New("the option master_name= must be given once, with the name that the Sentinels monitor")
	case strings.ContainsAny(names[0], `=?&\`): // such a name may contain the password, and names are logged
		return errors.New("the option master_name= runs into the next option: separate the options with a plain &")
	case query.Has("cluster") && query.Get("cluster") != "false":
		return errors.New("an address is either a Cluster or a Sentinel group: remove cluster= or master_name=")
	case slices.ContainsFunc(query["addr"], isInvalidSeed):
		return errors.New("the option addr= must be one HOST:PORT: repeat it for each further Sentinel")
	case plusInPassword.MatchString(u.RawQuery):
		return errors.New("the option password= contains a +: write %2B for a plus sign, or %20 for a space")
	default:
		return nil
	}
}

// CheckGroups rejects two Sentinel groups with one master name. They are either one group, which
// must not vote twice, or two groups whose Sentinels a client cannot tell apart.
func CheckGroups(addresses []Address) error {
	for i, a := range addresses {
		for _, earlier := range addresses[:i] {
			if a.IsGroup() && a.MasterName == earlier.MasterName {
				return fmt.Errorf("%s has the same master_name as %s: list a Sentinel group once, with addr= for further Sentinels, and give each group its own name",
					a.Position, earlier.Position)
			}
		}
	}
	return nil
}
