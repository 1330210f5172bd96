package traffic

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/cluster"
	"github.com/quorumlock/redlock/internal/testbed/proxy"
)

// recordWrites makes the proxies of a real-time cluster record an Executed event for each command that
// can set or renew a key. A simulated cluster records its keys instead.
func recordWrites(s cluster.Setup, c cluster.Cluster) {
	proxies, ok := c.(interface {
		Proxy(client, node int) *proxy.Proxy
	})
	if !ok || s.Simulated {
		return
	}

	// A client cannot know when a clock runs fast, so every validity must allow for the highest rate.
	rate := s.Plan.HighestNodeRate()
	for client := 1; client <= s.Plan.Clients; client++ {
		for node := 1; node <= s.Plan.Nodes; node++ {
			proxies.Proxy(client, node).Observe(writeRecorder{log: s.Log, node: node, rate: rate}.observe)
		}
	}
}

// A writeRecorder records the writes of one node.
type writeRecorder struct {
	log  *history.Recorder
	node int
	rate float64
}

// observe is the argument of [proxy.Proxy.Observe].
func (w writeRecorder) observe(args []string) func([]byte, proxy.Kind) {
	value, ttl, ok := parseWrite(args)
	if !ok {
		return nil
	}

	sent := w.log.Now()
	return func(reply []byte, _ proxy.Kind) {
		if reply == nil {
			return
		}
		e := history.OfKey(history.Executed, w.node, "", value, w.log.Now()+time.Duration(float64(ttl)/w.rate))
		e.At = sent
		w.log.Put(e)
	}
}

// parseWrite returns a command's lock value and TTL. In SET and in every script of package redlock,
// the TTL is the first number after the value.
func parseWrite(args []string) (value string, ttl time.Duration, ok bool) {
	i := slices.IndexFunc(args, func(arg string) bool { return strings.Contains(arg, "/client-") })
	if i < 0 {
		return "", 0, false
	}

	for _, arg := range args[i+1:] {
		if ms, err := strconv.ParseInt(arg, 10, 32); err == nil {
			return args[i], time.Duration(ms) * time.Millisecond, true
		}
	}
	return "", 0, false
}
