package main

import (
	"crypto/rand"
	"fmt"
	"os"
	"strings"

	"github.com/quorumlock/redlock/chaos/cluster"
)

// keyPrefix starts every key on user-supplied servers, so that an ACL can restrict the run to
// these keys.
const keyPrefix = "redlock-chaos:"

// urlsEnv is an alternative to -urls, because other users of the machine can see a command line.
const urlsEnv = "REDLOCK_CHAOS_URLS"

// own sets the URLs of user-supplied servers, the number of nodes and this run's key prefix.
func (s *settings) own(urls []string) {
	if len(urls) == 0 && s.backend == "urls" {
		urls = split(os.Getenv(urlsEnv))
	}
	s.urls, s.prefix = urls, keyPrefix+strings.ToLower(rand.Text()[:8])+":"
	if len(urls) > 0 && !s.chosen["nodes"] {
		s.nodes = len(urls)
	}
}

// announce prints what the run will do to user-supplied servers.
func (s *settings) announce() error {
	masters, err := cluster.Masters(s.urls)
	if err != nil {
		return err
	}
	fmt.Fprintf(s.out, "This run uses %d of your Redis servers:\n", len(masters))
	for i, m := range masters {
		fmt.Fprintf(s.out, "  node %d  %v\n", i+1, m)
	}
	fmt.Fprintf(s.out, `
Its clients acquire, extend and release locks for about a minute, at up to a few hundred commands
per second, and inspect their keys at the end.
  keys      only keys with the prefix %[1]s; each expires within 2 s
            (10 s during the initial connection test)
  commands  SET NX PX, GET, PTTL, HELLO, AUTH, SELECT, and two scripts (SCRIPT LOAD, EVALSHA or
            EVAL) that call GET, PTTL, PEXPIRE and DEL; the scripts stay in the script cache
  faults    client side only: a local proxy drops, delays, duplicates and forges messages and
            closes connections; clients crash, pause and have skewed clocks
It does not change settings, access other keys, or stop or slow down a server.
Its Redis user needs only these permissions:
  ACL SETUSER chaos on >PASSWORD ~%[2]s* resetchannels -@all
  ACL SETUSER chaos +hello +select +set +get +del +pttl +pexpire +evalsha +eval +script|load
`, s.prefix, keyPrefix)
	if s.yes {
		fmt.Fprintln(s.out)
	}
	return nil
}
