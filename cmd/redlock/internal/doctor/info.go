package doctor

import (
	"cmp"
	"context"
	"slices"

	"github.com/quorumlock/redlock/internal/redis/redisnode"
)

// infoFields are the INFO fields that checks need. Other fields are ignored, so that a server
// cannot overwrite a fact that doctor measures itself.
var infoFields = []string{
	"redis_version", "redis_mode", "run_id", "uptime_in_seconds", "role", "connected_slaves",
	"used_memory", "maxmemory", "maxmemory_policy", "evicted_keys", "aof_enabled", "latest_fork_usec",
}

// record stores a fact, or the reason why it is missing. An empty value counts as omitted.
func (m *master) record(fact, value, right string, err error) {
	if err != nil || value == "" {
		m.unread[fact] = gap{right, cmp.Or(err, errOmitted)}
		return
	}
	m.facts[fact] = value
}

func (r *reader) readInfo(ctx context.Context) {
	text, err := r.reads.Info(ctx).Result()
	r.recordInfo(text, err)
}

func (m *master) recordInfo(text string, err error) {
	info := redisnode.ParseInfo(text)
	// Valkey reports server_mode. Without either field, cluster_enabled implies the mode.
	implied := map[string]string{"0": "standalone", "1": "cluster"}[info["cluster_enabled"]]
	info["redis_mode"] = cmp.Or(info["server_mode"], info["redis_mode"], implied)
	for _, field := range infoFields {
		m.record(field, info[field], "+info", err)
	}
	m.facts["aof_delayed_fsync"] = info["aof_delayed_fsync"] // present only with appendonly yes
	m.addRun(info["run_id"])
}

func (m *master) addRun(id string) {
	if id != "" && !slices.Contains(m.runs, id) {
		m.runs = append(m.runs, id)
	}
}

// readRuns collects the run_id of several concurrent connections, to detect a load balancer.
func (r *reader) readRuns(ctx context.Context) {
	for range connections {
		conn := r.reads.Conn()
		defer conn.Close()
		text, err := conn.Info(ctx, "server").Result()
		id := redisnode.ParseInfo(text)["run_id"]
		if err != nil || id == "" {
			r.record("runs", "", "+info", err)
			return
		}
		r.addRun(id)
	}
	r.facts["runs"] = collected
}

// readConfig reads settings that INFO does not report.
func (r *reader) readConfig(ctx context.Context, names ...string) {
	for _, name := range names {
		found, err := r.reads.ConfigGet(ctx, name).Result()
		r.record("config "+name, found[name], "+config|get", err)
	}
}
