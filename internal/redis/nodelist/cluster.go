package nodelist

import (
	"errors"
	"net/url"
	"reflect"
	"slices"
	"strings"

	"github.com/redis/go-redis/v9"
)

// ClusterAddress returns the address of the Cluster that opt describes.
func ClusterAddress(opt *redis.ClusterOptions) (Address, error) {
	switch {
	case opt != nil && len(opt.Addrs) == 0 && opt.ClusterSlots != nil:
		return Address{}, errors.New("the options have ClusterSlots instead of Addrs, as for a failover cluster client: pass the client to NewFromUniversal")
	case opt == nil, len(opt.Addrs) == 0, slices.ContainsFunc(opt.Addrs, isInvalidAddr):
		return Address{}, errors.New("the options need Addrs, each of the form HOST:PORT")
	}
	return Address{Options: ServerOptions(opt, opt.Addrs[0]), Seeds: slices.Clone(opt.Addrs)}, nil
}

// ServerOptions returns the options that opt implies for the server at addr.
func ServerOptions(opt *redis.ClusterOptions, addr string) *redis.Options {
	// Copying by name includes the fields that only newer versions of go-redis have.
	server := &redis.Options{Addr: addr}
	from, to := reflect.ValueOf(opt).Elem(), reflect.ValueOf(server).Elem()
	for _, field := range reflect.VisibleFields(from.Type()) {
		if same := to.FieldByName(field.Name); same.CanSet() && same.Type() == field.Type {
			same.Set(from.FieldByIndex(field.Index))
		}
	}
	return server
}

// IsCluster reports whether a stands for a whole Redis Cluster.
func (a Address) IsCluster() bool { return len(a.Seeds) > 0 && !a.IsGroup() }

// cutCluster removes the options cluster= and addr= from query. It returns the value of the first
// and the values of the second.
func cutCluster(query url.Values) (isCluster bool, seeds []string, err error) {
	values, seeds := query["cluster"], query["addr"]
	isCluster = slices.Equal(values, []string{"true"})
	query.Del("cluster")
	query.Del("addr")
	switch {
	case !isCluster && values != nil && !slices.Equal(values, []string{"false"}):
		return false, nil, optionError{errors.New("the option cluster= must be given once, as true or false")}
	case !isCluster && seeds != nil:
		return false, nil, optionError{errors.New("the option addr= needs cluster=true or master_name=: give each independent master its own URL, and separate the URLs with commas")}
	case slices.ContainsFunc(seeds, isInvalidSeed):
		return false, nil, optionError{errors.New("the option addr= must be one HOST:PORT: repeat it for each further seed")}
	}
	return isCluster, seeds, nil
}

// isInvalidAddr is like isInvalidSeed, but allows an empty host, as in the examples of go-redis. In
// a URL, an empty host more likely comes from an unset variable.
func isInvalidAddr(addr string) bool {
	if strings.HasPrefix(addr, ":") {
		addr = "localhost" + addr
	}
	return isInvalidSeed(addr)
}

func isInvalidSeed(seed string) bool {
	u := &url.URL{Host: seed}
	return u.Port() == "" || checkHost(u) != nil
}
