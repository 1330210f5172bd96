package workload

import (
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/redis/nodelist"
	"github.com/quorumlock/redlock/internal/tools/userinput"
)

// urlsEnv is the environment variable for the URLs. It keeps passwords off the command line, which
// other users of the machine can see.
const urlsEnv = "REDLOCK_BENCH_URLS"

// parseURLs parses the value of -urls. Its errors do not contain the URLs.
func parseURLs(list string) (servers []*redis.Options, err error) {
	if list == "env" {
		list = os.Getenv(urlsEnv)
	}
	if list == "" {
		return nil, fmt.Errorf("the list is empty; use -urls redis://host:6379,... or set %s and use -urls env", urlsEnv)
	}
	if servers, err = nodelist.Options(strings.Split(list, ",")); err != nil {
		return nil, err
	}
	if err := setRoots(servers); err != nil {
		return nil, err
	}
	client, err := redlock.New(servers, nil) // rejects repeated servers
	if err != nil {
		return nil, err
	}
	return servers, client.Close()
}

// setRoots makes the servers with TLS use the CA file in the environment, if there is one.
func setRoots(servers []*redis.Options) error {
	if !slices.ContainsFunc(servers, usesTLS) {
		return nil
	}

	roots, err := userinput.RootsFromEnv()
	if err != nil {
		return fmt.Errorf("%s: %w", userinput.RootsEnv, err)
	}
	for _, server := range servers {
		if usesTLS(server) {
			server.TLSConfig.RootCAs = roots
		}
	}
	return nil
}

func usesTLS(server *redis.Options) bool { return server.TLSConfig != nil }

func usesRESP3(server *redis.Options) bool { return server.Protocol != 2 }

// Announce describes what running the sample sends to the user's servers.
func (c *Config) Announce(out io.Writer, sample Spec) {
	fmt.Fprintf(out, "%v\n\nThis run takes about %v, and uses these Redis servers:\n",
		c, max(sample.Length()*time.Duration(len(c.Masters)), time.Second).Round(time.Second))
	for i, s := range c.Servers[:slices.Max(c.Masters)] {
		fmt.Fprintf(out, "  node %d  %s, database %d\n", i+1, s.Addr, s.DB)
	}
	fmt.Fprintf(out, "\nIt runs %s once per node count, starting with node 1, and sends:\n", Describe(sample))
	const row = "  %5v %8v %10v %6v %8v %8v %8v %7v %7v %8v %9v\n"
	fmt.Fprintf(out, row, "nodes", "clients", "handshake", "PING", "acquire", "extend", "release", "wait", "watch", "total", "executed")
	for _, nodes := range c.Masters {
		p := sample.Predict(nodes)
		a, b := p.Holders, p.Contenders
		fmt.Fprintf(out, row, nodes, sample.allClients(), a.Handshake.Plus(b.Handshake).Received, a.Ping.Plus(b.Ping).Received,
			a.Acquire.Plus(b.Acquire).Received, a.Extend.Received, a.Release.Plus(b.Release).Received, b.Wait.Received,
			a.Watch().Received, p.Total().Received, p.Total().Executed)
	}
	fmt.Fprintf(out, `With contenders, these counts are estimates. Each client opens one connection per node, and a second
to wait. One more connection per node sends INFO stats and DEL, before and after each node count.
The run's keys are deleted at the end, also after an error or Ctrl-C.
  keys      only keys with the prefix %s (the last part differs in each run)
  channels  only Pub/Sub channels with the prefix redlock:wake: and a random suffix
  commands  HELLO, SCRIPT LOAD, PING, SET, GET, EVALSHA, EVAL, CLIENT TRACKING, SUBSCRIBE, INFO and DEL,
            plus AUTH, SELECT and CLIENT SETNAME if a URL needs them
  scripts   call GET, SET, DEL, PTTL, PEXPIRE, HGET, HSET, ZADD, ZRANGE, ZRANK, ZREM, PUBLISH and
            PUBSUB NUMSUB, and stay in the script cache
The Redis user needs only these permissions, of which +info is optional:
  ACL SETUSER bench on >PASSWORD ~%s* -@all
  ACL SETUSER bench +hello +select +client|setname +ping +info +script|load +evalsha +eval
  ACL SETUSER bench +set +get +del +pttl +pexpire +hget +hset +client|tracking
  ACL SETUSER bench +zadd +zrange +zrank +zrem +subscribe +publish +pubsub|numsub
  ACL SETUSER bench resetchannels &redlock:wake:*
Omit the last line on Redis 6.0.

`, c.Prefix, keyPrefix)
}
