package doctor_test

import (
	"flag"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/quorumlock/redlock/internal/testbed/process"
	"github.com/quorumlock/redlock/internal/testbed/proxy"
	"github.com/quorumlock/redlock/internal/testbed/soak"
)

// These faults need a short node timeout, which a slow machine can exceed even without a fault.
// That can add findings but not remove any, so only the soak test compares the whole list.
func TestSlownessYieldsItsFinding(t *testing.T) {
	t.Parallel()
	for want, plant := range map[string]func(*fleet){"warn slow": keepBusy, "fail latency": delayReplies} {
		t.Run(want, func(t *testing.T) {
			t.Parallel()
			f := start(t)
			plant(f)
			_, found := f.examine()
			assert.True(t, slices.ContainsFunc(found, func(x finding) bool { return x.Level+" "+x.ID == want }), "%+v", found)
		})
	}
}

func TestSoakSlownessYieldsOnlyItsFinding(t *testing.T) {
	soak.Only(t)
	f := start(t)
	keepBusy(f)
	f.yields(soak.Begin(t), 0, "warn slow debug")

	f = start(t)
	delayReplies(f)
	f.yields(soak.Begin(t), 78, "fail latency 50ms", "unknown rate -watch", "warn hosts 127.0.0.1") // the proxies share a host
}

var runs = flag.Int("runs", 10, "how often a healthy fleet is examined")

func TestSoakAHealthyFleetYieldsNothingInAShortWatch(t *testing.T) {
	soak.Only(t)
	f := start(t)
	f.flags = append(f.flags, "-watch", "200ms", "-node-timeout", "1s")
	for range *runs {
		f.yields(soak.Begin(t), 0)
	}
}

// keepBusy replaces the first server with a server that a slow command has blocked for 1.1 s.
func keepBusy(f *fleet) {
	s := process.Nodes(f.T, 1, process.Config{AppendOnly: true, Args: []string{"--enable-debug-command", "yes"}})[0]
	f.flags = append(f.flags, "-node-timeout", "1s")
	f.do(s, "DEBUG", "SLEEP", "1.1")
	f.secure(s)
	f.urls[0] = url(s.Addr())
}

// delayReplies makes every reply take longer than the node timeout.
func delayReplies(f *fleet) {
	f.flags = append(f.flags, "-watch", "200ms", "-node-timeout", "50ms")
	for i, s := range f.servers {
		f.proxy(i, s).Add(proxy.Fault{Kind: proxy.Latency, Direction: proxy.ToClient, Min: 60 * time.Millisecond})
	}
}
