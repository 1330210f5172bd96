package doctor

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/quorumlock/redlock/cmd/redlock/internal/display"
)

const (
	inConfiguration = "in the server's configuration file, because a restart undoes ACL SETUSER"
	grantMissing    = "Grant the missing permissions " + inConfiguration + "."
)

// checks lists every check. The IDs appear in the output of -json and must not change.
var checks = []check{
	{id: "reach", see: "Errors and alerts", all: reach, fix: "Start the node, or fix the cause that the error names."},
	{id: "twins", assumption: "A0", see: "Changing the set of nodes", needs: []string{"run_id"}, all: twins,
		fix: "List only independent servers, each once."},
	{id: "shared", writes: true, assumption: "A0", see: "Changing the set of nodes", needs: []string{"probes"}, each: shared,
		fix: "List only independent servers, each once."},
	{id: "membership", assumption: "A0", see: "A Redis Cluster", all: membership, only: hasCluster,
		fix: "List each Cluster once, with only its own servers as seeds."},
	{id: "lone", assumption: "A2", see: "A Redis Cluster", all: lone, only: isLoneCluster, fix: "Use three independent masters."},
	{id: "migrating", see: "A Redis Cluster", needs: []string{"migrating"}, only: hasCluster, fix: "Finish the migration.",
		each: warnIf("migrating", "true", "a slot is open for migration, which can block fenced locks in that slot")},
	{id: "coverage", see: "A Redis Cluster", needs: []string{"config " + fullCoverage}, only: hasCluster, fix: "Set it to no on every server.",
		each: warnIf("config "+fullCoverage, "yes", fullCoverage+" is yes: one failed shard stops the whole Cluster")},
	{id: "sentinels", assumption: "A0", see: "A Sentinel group", all: sentinels, only: hasGroup,
		fix: "Start the Sentinel, fix the cause that the error names, or replace the Sentinel on every client."},
	{id: "failover", assumption: "A2", see: "A Sentinel group", all: failover, only: hasGroup,
		wants: []string{"config " + minReplicas, "config " + syncDelay, "connected_slaves"}},
	{id: "balancer", assumption: "A0", see: "Changing the set of nodes", wants: []string{"runs"}, each: balancer,
		fix: "List the address of each server instead of the load balancer."},
	{id: "hosts", assumption: "A0", see: "Settings of a node", all: hosts, fix: "Run each node on a separate host."},
	{id: "secret", see: "An ACL", all: secret, fix: "Put the URLs in REDLOCK_NODES, or in a file that only its owner can read."},
	{id: "count", see: "Changing the set of nodes", all: count, fix: "Use three or five nodes."},
	{id: "role", assumption: "A2", see: "Settings of a node", wants: []string{"role", "connected_slaves"}, each: role,
		fixFor: fixRole},
	{id: "mode", assumption: "A2", see: "Settings of a node", needs: []string{"redis_mode"}, all: mode, sentinels: true,
		fix: "List standalone servers, a Redis Cluster with ?cluster=true, or a Sentinel group with ?master_name=NAME."},
	{id: "version", see: "Settings of a node", needs: []string{"redis_version"}, each: version, fix: "Upgrade the server."},
	{id: "refused", writes: true, see: "Errors and alerts", each: refused, fix: "Look up the error under NODE ERRORS in redlock doctor -h."},
	{id: "eviction", assumption: "A2", see: "Settings of a node", needs: []string{"maxmemory_policy"}, wants: []string{"maxmemory"}, each: eviction,
		fix: "Set maxmemory-policy to noeviction, in the server's configuration or the provider's console."},
	{id: "evicted", assumption: "A2", see: "Settings of a node", needs: []string{"evicted_keys"}, each: evicted,
		fix: "Set maxmemory-policy to noeviction. CONFIG RESETSTAT, where available, resets the counter."},
	{id: "loss", assumption: "A2", see: "Settings of a node", all: loss, fix: "Make sure that the nodes do not fill up or fail over together."},
	{id: "delay", see: "Errors and alerts", all: delayed, fix: "Restore an unreachable node."},
	{id: "memory", see: "Settings of a node", needs: []string{"used_memory", "maxmemory"}, each: memory,
		fix: "Raise maxmemory, or move other data off the node."},
	{id: "restart", assumption: "A2", see: "A node that restarts", needs: []string{"uptime_in_seconds", "aof_enabled"}, each: restart, only: isUnguarded,
		fixFor: fixRestart},
	{id: "persistence", assumption: "A2", see: "Settings of a node", needs: []string{"aof_enabled"}, each: persistence, only: isUnguarded,
		fixFor: fixPersistence},
	{id: "fsync", assumption: "A2", see: "Settings of a node",
		wants: []string{"aof_enabled", "config appendfsync", "config no-appendfsync-on-rewrite"}, each: fsync, only: isUnguarded,
		fix: "Set appendfsync always and no-appendfsync-on-rewrite no, or " + useGuard + "."},
	{id: "replay", assumption: "A2", see: "An ACL", needs: []string{"aof_enabled", "replay"}, each: replay,
		fix: "Give that user a password and the rules ~* +@all, instead of writing user default off."},
	{id: "guard", see: "An ACL", needs: []string{"uptime"}, each: mayGuard, only: isGuarded,
		fix: "Grant +info|server, or use a server that reports run_id and uptime_in_seconds."},
	{id: "young", see: "A node that restarts", needs: []string{"uptime"}, all: young, only: isGuarded,
		fix: "Wait until then before restarting another node."},
	{id: "records", see: "A node that restarts", needs: []string{"aof_enabled"}, each: records, fixFor: fixRecords},
	{id: "copies", see: "Changing the set of nodes", all: copies, fix: "Run redlock repair.", repairs: true},
	{id: "endless", see: "By symptom", wants: []string{"keys"}, each: endless,
		fix: "If a lock has such a name, run redlock inspect NAME. Keep the keys of other programs, and give the locks a prefix of their own."},
	{id: "fences", assumption: "A5", see: "Fences", needs: []string{"counters"}, all: counters,
		fix: "Extensions and new locks restore the counters. Run redlock repair before you restart or replace another node.", repairs: true},
	{id: "offset", assumption: "A1", see: "Settings of a node", needs: []string{"clock"}, all: offset,
		fix: "Synchronize the clocks with NTP by slewing: stepping a clock forward expires locks early."},
	{id: "step", assumption: "A1", see: "Settings of a node", needs: []string{"clock"}, each: stepped,
		fix: "Find what steps the clock, and configure NTP to slew instead."},
	{id: "rate", assumption: "A1", see: "Settings of a node", needs: []string{"clock"}, each: uneven,
		fix: "Check NTP on the host and the clock source of its virtual machine."},
	{id: "rights", writes: true, see: "An ACL", needs: []string{"rights"}, each: mayLock, fix: grantMissing},
	{id: "queues", writes: true, see: "An ACL", needs: []string{"rights"}, each: mayQueue, fix: grantMissing},
	{id: "fencing", writes: true, see: "An ACL", needs: []string{"rights"}, wants: []string{"counters"}, each: mayFence, fix: grantMissing},
	{id: "commands", writes: true, see: "An ACL", needs: []string{"rights"}, each: disabledCommands,
		fix: "Enable the commands in the server's configuration or the provider's console, or use another server."},
	{id: "tracking", writes: true, see: "An ACL", needs: []string{"tracking"}, all: untracked},
	{id: "open", see: "An ACL", needs: []string{"door"}, each: open, fix: "Require a password, and create a dedicated user for locks."},
	{id: "power", see: "An ACL", needs: []string{"power"}, each: power, fix: "Create a dedicated user with only the permissions that locks need."},
	{id: "latency", writes: true, see: "Errors and alerts", needs: []string{"writes"}, all: latency},
	{id: "slow", see: "Errors and alerts", wants: []string{"latest_fork_usec", "latencystats"}, each: slow,
		fix: "Use dedicated servers for locks. CONFIG RESETSTAT, where available, resets the statistics."},
}

// reach fails even if a quorum remains: nothing else is known about an unreachable master, and a
// script that trusts the exit status would stop the next node.
func reach(f *fleet, _ []*master) []finding {
	var found []finding
	for _, m := range f.masters {
		if m.down == "" {
			continue
		}
		x := finding{Level: fail, Nodes: []string{m.name}, Text: "cannot connect: " + display.Text(m.down)}
		switch {
		case m.refusesLogin && isGroup(m):
			x.Fix = "Check username= and password= in the address. The login before the @ is only for the Sentinels."
		case m.refusesLogin:
			x.Fix = "Check the user name and the password. Define the user " + inConfiguration + "."
		}
		found = append(found, x)
	}
	return found
}

func isTwin(a, b *master) bool { return intersect(a.runs, b.runs) }

func twins(f *fleet, known []*master) []finding {
	var found []finding
	for i, a := range known {
		for _, b := range known[:i] {
			if isTwin(a, b) && (!isShard(a) || !isShard(b)) { // the membership check compares Clusters
				found = append(found, finding{Level: fail, Nodes: []string{b.name, a.name},
					Text: fmt.Sprintf("both addresses reach the same server (run_id %s): at most %d of the %d nodes are independent",
						display.Text(fmt.Sprintf("%.8s", a.facts["run_id"])), f.size()-1, f.size())})
			}
		}
	}
	return found
}

// shared reports a server that shares data with another node, because it has that node's probe key.
func shared(f *fleet, m *master) (level, text string) {
	if m.facts["role"] == "slave" {
		return "", ""
	}
	for _, other := range f.answering() {
		if slices.Contains(m.seen, other.name) && !isTwin(m, other) && !sameNode(m, other) && other.facts["role"] != "slave" {
			return fail, "shares data with another node: it has a key that was written only to " + display.Text(other.name)
		}
	}
	return "", ""
}

func balancer(_ *fleet, m *master) (level, text string) {
	if len(m.runs) < 2 {
		return "", ""
	}
	return fail, fmt.Sprintf("the address is load-balanced across %d servers: a new connection can miss an existing lock key", len(m.runs))
}

func hosts(_ *fleet, known []*master) []finding {
	on := map[string][]*master{}
	for _, m := range known {
		for _, ip := range m.ips {
			if !slices.ContainsFunc(on[ip], func(other *master) bool { return isTwin(m, other) || sameNode(m, other) }) {
				on[ip] = append(on[ip], m)
			}
		}
	}
	var found []finding
	for _, ip := range slices.Sorted(maps.Keys(on)) {
		if len(on[ip]) > 1 {
			found = append(found, finding{Level: warn, Nodes: names(on[ip]), Text: "these nodes share the host " + ip + ": one host failure takes down all of them"})
		}
	}
	return found
}

func names(masters []*master) []string {
	var names []string
	for _, m := range masters {
		names = append(names, m.name)
	}
	return names
}

func secret(f *fleet, _ []*master) []finding {
	if f.exposed == "" {
		return nil
	}
	return []finding{{Level: warn, Text: display.Text(f.exposed)}}
}

func count(f *fleet, _ []*master) []finding {
	text, n := "", f.size()
	switch {
	case n == 1:
		text = "a single node tolerates no failure"
	case n == 2:
		text = "2 nodes grant no lock while either is down"
	case n > 7:
		text = fmt.Sprintf("%d nodes cost %d commands per lock, and more than 7 nodes add little availability", n, 2*n)
	case n%2 == 0:
		text = fmt.Sprintf("%d nodes tolerate no more unreachable nodes than %d, but mask one node that loses keys", n, n-1)
		return []finding{{Level: note, Text: text, Fix: "No action is needed."}}
	default:
		return nil
	}
	return []finding{{Level: warn, Text: text}}
}

func role(_ *fleet, m *master) (level, text string) {
	switch {
	case m.has("role") && m.facts["role"] != "master":
		return fail, "the node is a replica: asynchronous replication can lose recent locks"
	case m.number("connected_slaves") > 0:
		return warn, "the node has a replica: a failover can lose recent locks"
	default:
		return "", ""
	}
}

func fixRole(f *fleet) string {
	if hasGroup(f) {
		return "A Sentinel group needs its replicas. If a second run does harm, use three groups and the loss guard, or a guard in your store."
	}
	return "Use only masters, and disable automatic failover."
}

// oldest is the oldest major version of Redis that the library is tested with.
const oldest = 6

func version(_ *fleet, m *master) (level, text string) {
	major, _, _ := strings.Cut(m.facts["redis_version"], ".")
	if n, err := strconv.Atoi(major); err != nil || n >= oldest {
		return "", ""
	}
	return warn, fmt.Sprintf("version %s is untested: the oldest tested version is %d.0", display.Text(m.facts["redis_version"]), oldest)
}

func mode(_ *fleet, known []*master) (found []finding) {
	fixes := map[string]string{
		"cluster":  "Add ?cluster=true to the address, and list the Cluster only once.",
		"sentinel": "List the Sentinel group once, as redis://HOST:PORT?master_name=NAME&addr=HOST2:PORT.",
	}
	for _, m := range known {
		if mode := m.facts["redis_mode"]; m.hasWrongMode() {
			found = addNode(found, finding{Level: fail, Text: "the server runs in " + display.Text(mode) + " mode", Fix: fixes[mode]}, m.name)
		}
	}
	return found
}

func refused(_ *fleet, m *master) (level, text string) {
	if m.refused == "" || m.facts["role"] == "slave" || m.facts["redis_mode"] == "cluster" && !isShard(m) {
		return "", "" // reported by the role and mode checks
	}
	return fail, "the node rejects writes: " + display.Text(m.refused)
}

func eviction(_ *fleet, m *master) (level, text string) {
	policy := display.Text(m.facts["maxmemory_policy"])
	switch {
	case policy == "noeviction":
		return "", ""
	case m.facts["maxmemory"] == "0":
		return warn, "maxmemory-policy is " + policy + ": held locks can be evicted if maxmemory is ever set"
	default:
		return fail, "maxmemory-policy is " + policy + ": the server evicts held locks when its memory is full"
	}
}

func evicted(_ *fleet, m *master) (level, text string) {
	if n := m.number("evicted_keys"); n > 0 {
		return fail, fmt.Sprintf("evicted_keys is %d: the server may have evicted held locks", n)
	}
	return "", ""
}

func memory(_ *fleet, m *master) (level, text string) {
	used, most := m.number("used_memory"), m.number("maxmemory")
	if m.refused != "" || most == 0 || used*5 <= most*4 {
		return "", ""
	}
	return warn, fmt.Sprintf("%d%% of maxmemory is in use: a full server rejects new locks", 100*used/most)
}

// endless reports keys that never expire. Without a prefix, they are usually an application's data.
func endless(f *fleet, m *master) (level, text string) {
	switch {
	case len(m.endless) == 0:
		return "", ""
	case f.prefix == "":
		return warn, fmt.Sprintf("keys without an expiry, such as an application's data, would block a lock of the same name: %q", m.endless)
	default:
		return fail, fmt.Sprintf("keys without an expiry permanently block the locks of the same name: %q", m.endless)
	}
}

// counters reports masters that have far fewer fencing counters than another master.
func counters(_ *fleet, known []*master) []finding {
	known = slices.DeleteFunc(known, isShard) // a shard has only some of its node's counters
	var most int64
	for _, m := range known {
		most = max(most, m.number("counters"))
	}
	var lost []string
	for _, m := range known {
		if m.number("counters") < most/2 || m.number("counters") == 0 && most > 0 {
			lost = append(lost, m.name)
		}
	}
	if lost == nil {
		return nil
	}
	return []finding{{Level: note, Nodes: lost, Text: fmt.Sprintf("the node has fewer than half as many fencing counters as another node, which has %d", most)}}
}
