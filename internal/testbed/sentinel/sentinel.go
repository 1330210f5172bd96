// Package sentinel runs Sentinel groups of real Redis processes for tests.
//
// A group fails over only when the test asks, so a busy machine cannot cause a failover.
package sentinel

import (
	"fmt"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/internal/testbed/process"
)

const timeout = time.Minute // guards against hangs

// A Group is a master, its replica and one Sentinel. A failover does not update the fields, so
// Master is always the original master.
type Group struct {
	Master, Replica, Sentinel *process.Server

	name string
	tb   testing.TB
	tls  *process.Authority
}

// Start starts a group that is stopped when the test ends. config applies to the master and the
// replica. With config.TLS, the Sentinel also uses TLS, and announces the servers' TLS ports.
// Start skips or fails the test as [process.Need] does.
func Start(tb testing.TB, config process.Config) *Group {
	tb.Helper()
	return StartNamed(tb, "locks", config)
}

// StartNamed is like [Start], but sets the name under which the Sentinels monitor the master.
func StartNamed(tb testing.TB, name string, config process.Config) *Group {
	tb.Helper()
	config.Args = slices.Concat(config.Args, tlsArgs(config.TLS), []string{"--repl-diskless-sync-delay", "0"})
	servers := process.Nodes(tb, 2, config)
	g := &Group{Master: servers[0], Replica: servers[1], name: name, tb: tb, tls: config.TLS}

	host, port := g.hostPort(g.Master)
	g.do(g.Replica, "REPLICAOF", host, port)
	g.await("the replica is online", func() bool {
		return strings.Contains(fmt.Sprint(g.do(g.Master, "INFO", "replication")), "state=online") &&
			strings.Contains(fmt.Sprint(g.do(g.Replica, "INFO", "replication")), "master_link_status:up")
	})
	g.Sentinel = g.StartSentinel()
	return g
}

func tlsArgs(authority *process.Authority) []string {
	if authority == nil {
		return nil
	}
	return []string{"--tls-replication", "yes"}
}

// StartSentinel starts a further Sentinel that monitors the master.
func (g *Group) StartSentinel() *process.Server {
	g.tb.Helper()
	// A Sentinel needs a configuration file that it can rewrite.
	file := filepath.Join(g.tb.TempDir(), "sentinel.conf")
	host, port := g.hostPort(g.Master)
	text := fmt.Sprintf("sentinel monitor %[1]s %s %s 1\nsentinel down-after-milliseconds %[1]s 600000\n", g.name, host, port)
	require.NoError(g.tb, os.WriteFile(file, []byte(text), 0o600))
	s := process.Nodes(g.tb, 1, process.Config{
		Command: []string{"redis-server", file, "--sentinel"}, TLS: g.tls, Args: tlsArgs(g.tls),
	})[0]
	g.await("the Sentinel has heard from the replica", func() bool {
		return strings.Contains(fmt.Sprint(g.do(s, "SENTINEL", "REPLICAS", g.name)), "master-link-status ok")
	})
	return s
}

// Options returns new options for redis.NewFailoverClient.
func (g *Group) Options() *redis.FailoverOptions {
	opt := &redis.FailoverOptions{MasterName: g.name, SentinelAddrs: []string{g.addr(g.Sentinel)}}
	if g.tls != nil {
		opt.TLSConfig = g.tls.Client()
	}
	return opt
}

// URL returns the group's address with the given Sentinels. Its timeouts only guard against hangs.
func (g *Group) URL(first *process.Server, others ...*process.Server) string {
	scheme := "redis"
	if g.tls != nil {
		scheme = "rediss"
	}
	query := url.Values{"master_name": {g.name}, "dial_timeout": {timeout.String()}, "read_timeout": {timeout.String()}}
	for _, s := range others {
		query.Add("addr", g.addr(s))
	}
	return (&url.URL{Scheme: scheme, Host: g.addr(first), RawQuery: query.Encode()}).String()
}

// Failover makes the Sentinel promote the replica, and waits until it has. It may be called once.
//
// Failover then resets the Sentinel, so that the old master is not demoted, as in a partition.
func (g *Group) Failover() {
	g.tb.Helper()
	g.await("the Sentinel starts the failover", func() bool {
		_, err := g.Sentinel.Do("SENTINEL", "FAILOVER", g.name) // refused while the replica's state is stale
		return err == nil
	})
	g.await("the Sentinel switches to the replica", func() bool { return strings.Contains(g.Sentinel.Log(), "+switch-master") })
	g.do(g.Sentinel, "SENTINEL", "RESET", g.name)
}

// Demote makes the old master a replica of the new master. Unlike a Sentinel, it does not
// disconnect the old master's clients.
func (g *Group) Demote() {
	g.tb.Helper()
	host, port := g.hostPort(g.Replica)
	g.do(g.Master, "REPLICAOF", host, port)
}

// StopReplication makes the replica miss all further writes. The Sentinel can still promote it.
func (g *Group) StopReplication() {
	g.tb.Helper()
	g.do(g.Replica, "CONFIG", "SET", "masteruser", "nobody", "masterauth", "wrong")
	g.do(g.Replica, "CLIENT", "KILL", "TYPE", "master")
}

func (g *Group) addr(s *process.Server) string {
	if g.tls != nil {
		return s.SecureAddr()
	}
	return s.Addr()
}

func (g *Group) hostPort(s *process.Server) (host, port string) {
	g.tb.Helper()
	host, port, err := net.SplitHostPort(g.addr(s))
	require.NoError(g.tb, err)
	return host, port
}

func (g *Group) do(s *process.Server, args ...string) any {
	g.tb.Helper()
	reply, err := s.Do(args...)
	require.NoError(g.tb, err, "%v on %v", args, s)
	return reply
}

func (g *Group) await(event string, happened func() bool) {
	g.tb.Helper()
	for deadline := time.Now().Add(timeout); !happened(); time.Sleep(10 * time.Millisecond) {
		require.True(g.tb, time.Now().Before(deadline), "not within %v: %s", timeout, event)
	}
}
