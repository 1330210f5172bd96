package cluster_test

import (
	"cmp"
	"fmt"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/internal/testbed/port"
	"github.com/quorumlock/redlock/internal/testbed/process"
	"github.com/quorumlock/redlock/tests/integration/internal/fixture"
)

const slotCount = 16384

// A clusterConfig describes a Cluster. The zero value has three masters and no replicas, and
// never fails over by itself.
type clusterConfig struct {
	masters  int
	replicas int                // number of masters, from the first on, that get one replica each
	program  string             // default $REDLOCK_CLUSTER_SERVER, or redis-server
	args     []string           // override the default server arguments
	tls      *process.Authority // if set, url returns TLS addresses
	port     int                // the port of the only master; default a free port
}

// A server is a member of a Cluster. Down, Up, Hang and Resume inject faults.
type server struct {
	*fixture.Server
	id      string
	port    string
	busPort int
}

// A testCluster is a running Cluster. The first masters share the slots evenly, in order.
type testCluster struct {
	t                 *testing.T
	config            clusterConfig
	masters, replicas []*server
}

// startCluster returns once every server knows all slots and replicas. That takes at least 2 s,
// because a new master waits so long before it accepts writes.
func startCluster(t *testing.T, config clusterConfig) *testCluster {
	t.Helper()
	return startClusters(t, config)[0]
}

// startClusters starts independent Clusters, and waits for them together.
func startClusters(t *testing.T, configs ...clusterConfig) (clusters []*testCluster) {
	t.Helper()
	for _, config := range configs {
		config.masters = cmp.Or(config.masters, 3)
		config.program = cmp.Or(config.program, os.Getenv("REDLOCK_CLUSTER_SERVER"), "redis-server")
		c := &testCluster{t: t, config: config}
		for i := range config.masters {
			master := c.join()
			master.Do("CLUSTER", "ADDSLOTSRANGE", c.firstSlot(i), c.firstSlot(i+1)-1)
			c.masters = append(c.masters, master)
		}
		for _, master := range c.masters[:config.replicas] {
			replica := c.join()
			waitUntil(t, "the replica knows its master", func() bool {
				_, err := replica.Try("CLUSTER", "REPLICATE", master.id)
				return err == nil
			})
			c.replicas = append(c.replicas, replica)
		}
		clusters = append(clusters, c)
	}
	for _, c := range clusters {
		c.waitUntilFormed()
	}
	return clusters
}

// join starts a server and introduces it to every member, which is faster than gossip.
func (c *testCluster) join() *server {
	s := c.startServer("")
	s.Do("CLUSTER", "SET-CONFIG-EPOCH", len(c.servers())+1)
	for _, member := range c.servers() {
		s.Do("CLUSTER", "MEET", "127.0.0.1", member.port, member.busPort)
	}
	return s
}

// startServer starts a server with the data and nodes.conf in dir, or in a new folder if dir is empty.
func (c *testCluster) startServer(dir string) *server {
	bus, err := port.Reserve(0)
	require.NoError(c.t, err)
	c.t.Cleanup(bus.Release)
	args := []string{
		"--cluster-enabled", "yes", "--cluster-port", strconv.Itoa(bus.Number()),
		"--cluster-announce-ip", "127.0.0.1", "--cluster-node-timeout", "600000",
		"--cluster-require-full-coverage", "no", "--cluster-allow-replica-migration", "no",
		"--repl-diskless-sync-delay", "0",
	}
	if c.config.tls != nil {
		args = append(args, "--tls-cluster", "yes")
	}
	config := process.Config{Command: []string{c.config.program}, Port: c.config.port, Dir: dir, TLS: c.config.tls, Args: append(args, c.config.args...)}
	s := &server{Server: fixture.StartProcesses(c.t, 1, config)[0], busPort: bus.Number()}
	s.id = s.text("CLUSTER", "MYID")
	_, s.port, err = net.SplitHostPort(s.String())
	require.NoError(c.t, err)
	return s
}

func (c *testCluster) waitUntilFormed() {
	c.t.Helper()
	for _, replica := range c.replicas {
		waitUntil(c.t, "the replica is in sync", func() bool { return replica.info("master_link_status") == "up" })
	}
	for _, s := range c.servers() {
		waitUntil(c.t, s.String()+" knows the whole Cluster", func() bool {
			info, nodes := s.text("CLUSTER", "INFO"), s.text("CLUSTER", "NODES")
			return strings.Contains(info, "cluster_state:ok") && strings.Contains(info, "cluster_slots_ok:16384") &&
				strings.Count(nodes, "master") == len(c.masters) && strings.Count(nodes, "slave") == len(c.replicas)
		})
	}
}

// addMaster adds a master without slots.
func (c *testCluster) addMaster() *server {
	c.t.Helper()
	master := c.join()
	c.masters = append(c.masters, master)
	c.waitUntilFormed()
	return master
}

func (c *testCluster) servers() []*server { return slices.Concat(c.masters, c.replicas) }

// url returns the Cluster's address, with the first two masters as seeds.
func (c *testCluster) url() string { return clusterURL(c.masters[:min(2, len(c.masters))]...) }

func clusterURL(seeds ...*server) string {
	url := "redis://" + seeds[0].String() + "?cluster=true"
	if addr := seeds[0].Process.SecureAddr(); addr != "" {
		url = "rediss://" + addr + "?cluster=true"
	}
	for _, seed := range seeds[1:] {
		url += "&addr=" + cmp.Or(seed.Process.SecureAddr(), seed.String())
	}
	return url
}

// firstSlot returns the first slot that a shard was created with.
func (c *testCluster) firstSlot(shard int) int { return shard * slotCount / c.config.masters }

// slot returns the slot of key. It asks the last of the original masters, because tests inject
// faults into the first.
func (c *testCluster) slot(key string) int {
	return int(c.masters[c.config.masters-1].Do("CLUSTER", "KEYSLOT", key).(int64))
}

// nameIn returns a key that starts with prefix, in a slot that the shard was created with.
func (c *testCluster) nameIn(shard int, prefix string) string {
	for i := 0; ; i++ {
		name := fmt.Sprint(prefix, i)
		if slot := c.slot(name); c.firstSlot(shard) <= slot && slot < c.firstSlot(shard+1) {
			return name
		}
	}
}

// A migration is a slot's move between two masters, which advances only when the test says so.
type migration struct {
	cluster  *testCluster
	slot     int
	from, to *server
}

// beginMigration marks the slot of key as migrating, without moving any key.
func (c *testCluster) beginMigration(key string, from, to *server) *migration {
	m := &migration{cluster: c, slot: c.slot(key), from: from, to: to}
	to.Do("CLUSTER", "SETSLOT", m.slot, "IMPORTING", from.id)
	from.Do("CLUSTER", "SETSLOT", m.slot, "MIGRATING", to.id)
	return m
}

// move migrates one key, if the key exists.
func (m *migration) move(key string) {
	m.from.Do("MIGRATE", "127.0.0.1", m.to.port, key, 0, fixture.Timeout.Milliseconds())
}

// finish moves the remaining keys, and tells every master who owns the slot.
func (m *migration) finish() {
	for _, key := range m.from.Do("CLUSTER", "GETKEYSINSLOT", m.slot, 10_000).([]any) {
		m.move(key.(string))
	}
	for _, master := range slices.Concat([]*server{m.to, m.from}, m.cluster.masters) {
		master.Do("CLUSTER", "SETSLOT", m.slot, "NODE", m.to.id)
	}
}

// text runs a command whose reply is a string.
func (s *server) text(args ...any) string { return s.Do(args...).(string) }

// info returns a field of INFO, or "" if the field is absent.
func (s *server) info(field string) string {
	_, rest, _ := strings.Cut(s.text("INFO", "all"), "\n"+field+":")
	value, _, _ := strings.Cut(rest, "\r")
	return value
}

// waitUntil stops the test if the event does not occur within fixture.Timeout.
func waitUntil(t *testing.T, event string, occurred func() bool) {
	t.Helper()
	require.True(t, fixture.Poll(fixture.Timeout, occurred), "timed out waiting until %s", event)
}
