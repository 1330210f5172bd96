package masters_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
)

// A reading is the result of parsing a node list through one entry point.
type reading struct {
	nodes  string
	logins []string // nil for Open, whose client does not reveal them
	err    error
}

// describe returns the client's nodes and its fingerprint, which covers the database numbers.
func describe(client *redlock.Client, err error) reading {
	if err != nil {
		return reading{err: err}
	}
	defer client.Close()
	return reading{nodes: fmt.Sprint(client.Nodes(), client.Fingerprint())}
}

func describeOptions(nodes []*redis.Options, err error) reading {
	if err != nil {
		return reading{err: err}
	}
	r := describe(redlock.New(nodes, nil))
	for _, n := range nodes {
		r.logins = append(r.logins, n.Username+":"+n.Password)
	}
	return r
}

// readEverywhere parses text with every entry point of the library and the command. It opens no
// connection.
func readEverywhere(t *testing.T, text string) map[string]reading {
	t.Helper()
	command := func(variable string, args ...string) reading {
		t.Setenv("REDLOCK_NODES", variable)
		s, _ := parse(t, args...)
		addresses, err := s.Nodes()
		var nodes []*redis.Options
		for _, a := range addresses {
			nodes = append(nodes, a.Options)
		}
		return describeOptions(nodes, err)
	}
	return map[string]reading{
		"Open":          describe(redlock.Open([]string{text}, nil)),
		"Open, split":   describe(redlock.Open(strings.Split(text, ","), nil)),
		"-nodes":        command("", "-nodes="+text),
		"-nodes-file":   command("", "-nodes-file", writeFile(t, text)),
		"REDLOCK_NODES": command(text),
	}
}

func requireReadEverywhere(t *testing.T, text string, nodes []*redis.Options) {
	t.Helper()
	want := describeOptions(nodes, nil)
	for way, got := range readEverywhere(t, text) {
		require.NoError(t, got.err, "%s %q", way, text)
		require.Equal(t, want.nodes, got.nodes, "%s %q", way, text)
		if got.logins != nil {
			require.Equal(t, want.logins, got.logins, "%s %q", way, text)
		}
	}
}

func requireRefusedEverywhere(t *testing.T, text, want string) {
	t.Helper()
	for way, got := range readEverywhere(t, text) {
		require.Error(t, got.err, "%s %q is read as %s", way, text, got.nodes)
		require.Regexp(t, want, got.err.Error(), "%s %q", way, text)
		require.NotContains(t, got.err.Error(), "secret", "%s %q", way, text)
	}
}

func TestASeparatorAfterAQueryStartsTheNextAddress(t *testing.T) {
	for _, query := range []string{"?protocol=2", "?client_name=locks", "/0?client_name=locks@host"} {
		for _, separator := range []string{";", " ", ",", "\n"} {
			text := "redis://a" + query + separator + "redis://b" + query + separator + "c:1"
			requireReadEverywhere(t, text, []*redis.Options{{Addr: "a:6379"}, {Addr: "b:6379"}, {Addr: "c:1"}})
		}
	}
}

func TestAMissingOrMalformedHostOrPortIsNotGuessed(t *testing.T) {
	for text, want := range map[string]string{
		"redis://:secret@:6379":  "no host",
		"REDISS://:6379/1":       "no host",
		"redis://:secret@a:":     "port that is empty",
		"redis://a:0":            "from 1 to 65535",
		"redis://.example.com":   "invalid host",
		"redis://$HOST:6379":     "invalid host",
		"redis://::1:6379":       "invalid host|does not parse", // depends on the Go version
		"unix://run/redis.sock":  "three slashes",
		"unix://:secret@/":       "three slashes",
		"redis://a:1,,redis://c": "empty entry",
	} {
		requireRefusedEverywhere(t, text, want)
	}
}

func TestTheFormsOfOtherClientsAreNamedWithWhatToWrite(t *testing.T) {
	for text, want := range map[string]string{
		"a:6380,password=secret,ssl=True":                "connection string.*rediss://",
		"a,abortConnect=False,Password=secret@1":         "connection string",
		"redis-sentinel://:secret@a:26379,b:26379/locks": "sentinel://.*redis://SENTINEL:26379.master_name=",
		"REDIS+SENTINEL://a:26379/locks":                 "SENTINEL://.*master_name=",
		"redis://a:26379?master_set=locks":               "master_set=.*master_name=",
		"a:26379,serviceName=locks":                      "serviceName=.*master_name=",
		"redis-cluster://a:1":                            "cluster://.*cluster=true",
		"redis://a:1?addr=b:2":                           "addr=.*its own URL",
		"redis+unix:///run/redis.sock":                   "write unix:///PATH",
		"redis://a?password=secret":                      "password=.*:PASSWORD@HOST",
		"redis://a?db=1&password=secret@1":               "password=.*:PASSWORD@HOST",
		"rediss://:secret@a?ssl_cert_reqs=none":          "ssl_cert_reqs=.*skip_verify=true",
		"rediss://a?ssl_ca_certs=/ca.pem":                "ssl_ca_certs=.*-ca",
		"redis://a?ssl=true":                             "ssl=.*rediss://",
		"redis://:secret@a?db=1&socket_timeout=5":        "option socket_timeout=.*remove it",
		"redis://locks:1?secret=x@a":                     "percent-encode",
	} {
		requireRefusedEverywhere(t, text, want)
	}
}

func pick(random *rand.Rand, choices ...string) string { return choices[random.IntN(len(choices))] }

// randomAddress returns a node and one way to write it. Different numbers give different nodes.
func randomAddress(random *rand.Rand, number int) (*redis.Options, string) {
	n := &redis.Options{Addr: fmt.Sprintf(pick(random, "lock-%d:6379", "10.0.0.%d:7000", "[::%d]:6379", "a.example.com:%d"), number)}
	form := pick(random, "bare", "socket", "URL", "URL")
	if form == "bare" {
		return n, n.Addr
	}
	login := ""
	if random.IntN(2) == 0 {
		n.Username = pick(random, "", "locks")
		n.Password = pick(random, "secret", "secret,x", "secret;x", "1;secret", "secret,,x:1", "secret@x", "secret#/ x")
		login = n.Username + ":" + strings.Replace(n.Password, "#/ ", "%23%2F%20", 1) + "@"
	}
	query := pick(random, "", "?protocol=2", "?client_name=locks", "?client_name=locks@host:1")
	if form == "socket" {
		n.Network, n.Addr = "unix", fmt.Sprintf(pick(random, "/run/%d.sock", "/my run/%d"), number)
		return n, pick(random, "unix://", "UNIX://") + login + n.Addr + query
	}
	n.DB = random.IntN(3)
	host := strings.TrimSuffix(n.Addr, pick(random, ":6379", ""))
	return n, fmt.Sprintf("%s://%s%s/%d%s", pick(random, "redis", "REDIS", "valkey"), login, host, n.DB, query)
}

// randomList returns one way to write a list of the addresses.
func randomList(random *rand.Rand, addresses []string) string {
	switch pick(random, "JSON", "YAML", "plain", "plain", "plain") {
	case "JSON":
		return `["` + strings.Join(addresses, pick(random, `","`, "\",\n  \"")) + `"]`
	case "YAML":
		return "nodes:\n- " + strings.Join(addresses, pick(random, "\n- ", " # zone a, rack 1\r\n- "))
	}
	text := pick(random, "", " ", "\ufeff", "# was x:8,y:9\n")
	for i, address := range addresses {
		if i > 0 {
			text += pick(random, ",", ", ", ";", " ; ", " ", "\t", "\n", "\r\n", "\r", ",\n\n", " # zone a\n")
		}
		quote := pick(random, "", "", `"`, "'")
		text += quote + address + quote
	}
	return text + pick(random, "", ",", "\n", " #production")
}

func TestOpenAndTheCommandReadTheTrueNodesOfRandomListsOrRefuseThem(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 100 {
		nodes := make([]*redis.Options, 1+random.IntN(5))
		addresses := make([]string, len(nodes))
		for i := range nodes {
			nodes[i], addresses[i] = randomAddress(random, i+1)
		}
		requireReadEverywhere(t, randomList(random, addresses), nodes)

		addresses[random.IntN(len(addresses))] = pick(random,
			`""`, "redis://:secret@:6379", "redis://:secret@b:", "redis://", "b:", ":6379", "locks:secret@b:1",
			"redis://b#secret", "redis-sentinel://:secret@b", "redis://b?password=secret", "unix://")
		requireRefusedEverywhere(t, randomList(random, addresses), ".")
	}
}
