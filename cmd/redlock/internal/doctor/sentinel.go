package doctor

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorumlock/redlock/cmd/redlock/internal/display"
	"github.com/quorumlock/redlock/cmd/redlock/internal/parallel"
	"github.com/quorumlock/redlock/internal/redis/nodelist"
	"github.com/quorumlock/redlock/internal/redis/redisnode"
)

// These are the requirements of docs/sentinel.md.
const (
	minReplicas = "min-replicas-to-write"
	syncDelay   = "repl-diskless-sync-delay"

	wantedReplicas  = 2
	minLoneGroupTTL = 4 * time.Second
)

// A sentinel holds one Sentinel's reply.
type sentinel struct {
	addr   string
	master string // the address of the master that it names, or "" if err is set
	err    error
}

func isGroup(m *master) bool { return m.group != "" }
func hasGroup(f *fleet) bool { return slices.ContainsFunc(f.masters, isGroup) }

// currentMaster returns a reader for the master of the Sentinel group at the given address. If no
// Sentinel names a master, it returns r.
func (r *reader) currentMaster(ctx context.Context, s *settings, a nodelist.Address) *reader {
	name := redisnode.GroupLocation(a)
	replies := make([]sentinel, len(a.Seeds))
	parallel.Each(a.Seeds, func(i int, addr string) {
		replies[i].addr = addr
		replies[i].master, replies[i].err = redisnode.AskSentinel(ctx, a, addr)
	})

	first := slices.IndexFunc(replies, func(reply sentinel) bool { return reply.err == nil })
	if first < 0 {
		r.name = name
		r.group, r.sentinels = name, replies
		r.down = "no Sentinel names a master"
		return r
	}

	current := newReader(s, a.Server(replies[first].master), r.index)
	current.name = name + " master " + replies[first].master
	current.group, current.sentinels = name, replies
	return current
}

// readReplication reads the settings that the master of a Sentinel group needs.
func (r *reader) readReplication(ctx context.Context) {
	if !isGroup(r.master) {
		r.facts["config "+minReplicas], r.facts["config "+syncDelay] = collected, collected
		return
	}
	r.readConfig(ctx, minReplicas, syncDelay)
}

// sentinels reports the Sentinels that name no master, and the groups whose Sentinels disagree.
func sentinels(f *fleet, _ []*master) (found []finding) {
	for _, m := range f.masters {
		var named []string
		for _, s := range m.sentinels {
			if s.err == nil {
				named = append(named, s.master)
				continue
			}
			text := "the Sentinel " + s.addr + " names no master: " + m.errorText(s.err)
			found = append(found, finding{Level: warn, Nodes: []string{m.group}, Text: display.Text(text)})
		}

		if named = unique(named); len(named) > 1 {
			found = append(found, finding{Level: fail, Nodes: []string{m.group},
				Text: "the Sentinels name different masters, which can each grant a lock: " + display.Text(strings.Join(named, ", ")),
				Fix:  "During a failover, run doctor again. Otherwise list only the Sentinels of one group, and check that they reach each other."})
		}
	}
	return found
}

// failover reports what makes a failover of a Sentinel group less safe, or slower, than it could be.
func failover(f *fleet, known []*master) (found []finding) {
	for _, m := range known {
		if !isGroup(m) {
			continue
		}
		report := func(text, fix string) { found = addNode(found, finding{Level: warn, Text: text, Fix: fix}, m.name) }

		if m.has("connected_slaves") && m.number("connected_slaves") < wantedReplicas {
			report("the master has fewer than two replicas: after a failover, "+minReplicas+" blocks all writes until the former master is back",
				"Give the master two replicas.")
		}
		if m.facts["config "+minReplicas] == "0" {
			report(minReplicas+" is 0: a former master keeps granting locks after a failover",
				"Set it to 1 on the master and on two replicas.")
		}
		if m.number("config "+syncDelay) > 0 {
			report(syncDelay+" is not 0: after a failover, a new master can refuse writes for that many seconds",
				"Set it to 0 on the master and on its replicas.")
		}
		if f.size() == 1 && f.ttl < minLoneGroupTTL {
			report(fmt.Sprintf("the TTL is below %v: a key can expire on a new master before its holder has found that master", minLoneGroupTTL),
				"Raise the TTL, or use three groups.")
		}
	}
	return found
}
