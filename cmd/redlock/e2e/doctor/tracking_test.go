package doctor_test

import (
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/internal/testbed/process"
	"github.com/quorumlock/redlock/internal/testbed/proxy"
)

// disturb puts a proxy in front of the first node. It applies the fault to each request that starts with
// the given words.
func (f *fleet) disturb(request string, fault proxy.Fault) {
	f.Helper()
	fault.Handshake = true
	fault.Match = func(args []string) bool {
		return strings.HasPrefix(strings.ToUpper(strings.Join(args, " ")), request)
	}
	f.proxy(0, f.servers[0]).Add(fault)
}

func errorReply(text string) proxy.Fault { return proxy.Fault{Kind: proxy.ErrorReply, Reply: text} }

// Each case must yield one finding, so the fault has spoiled no other check.
func TestAProxyThatPreventsTrackingIsReported(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name    string
		request string
		fault   proxy.Fault
		status  int
		want    string
	}{
		{name: "no RESP3", request: "HELLO 3", fault: errorReply("NOPROTO unsupported protocol version"), want: "warn tracking HELLO"},
		{name: "no CLIENT", request: "CLIENT", fault: errorReply("ERR unknown command 'client'"), want: "warn tracking 'client'"},
		{name: "no OPTIN", request: "CLIENT TRACKING ON OPTIN", fault: errorReply("ERR syntax error"), want: "warn tracking syntax"},
		{name: "reset", request: "CLIENT TRACKING", fault: proxy.Fault{Kind: proxy.Reset}, want: "warn tracking closes"},
		{name: "close", request: "CLIENT TRACKING", fault: proxy.Fault{Kind: proxy.EOFAfterApply}, want: "warn tracking closes"},
		{name: "reset at HELLO", request: "HELLO 3", fault: proxy.Fault{Kind: proxy.Reset}, status: 78, want: "fail tracking connect"},
		{name: "busy", request: "CLIENT TRACKING", fault: errorReply("BUSY"), status: 78, want: "unknown unread tracking"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			f := start(t)
			f.disturb(c.request, c.fault)
			f.yields(t, c.status, c.want)
		})
	}
}

func TestAServerWithoutHELLOCannotTrackKeys(t *testing.T) {
	t.Parallel()
	startWithout(t, "HELLO").yields(t, 0, "warn tracking HELLO")
}

func TestTheTrackingWarningNamesTheNodeTheRiskAndTheFix(t *testing.T) {
	t.Parallel()
	f := start(t)
	f.do(f.servers[1], "ACL", "SETUSER", "locks", "-client|tracking")

	status, found := f.examine()
	assert.Zero(t, status)
	require.Len(t, found, 1)
	require.Len(t, found[0].Nodes, 1)
	assert.Contains(t, f.urls[1], found[0].Nodes[0])
	assert.Contains(t, found[0].Text, "only at its next extension")
	assert.Contains(t, found[0].Fix, "Locks still work. Grant the permission")
}

func TestProtocol2IsANoteAndSendsNoTrackingCommand(t *testing.T) {
	t.Parallel()
	f := start(t)
	f.urls[0] += "?protocol=2"
	f.yields(t, 0, "note tracking protocol=2")

	assert.NotContains(t, f.received(f.servers[0]), "client|tracking")
	assert.Contains(t, f.received(f.servers[1]), "client|tracking")
}

func TestTrackingIsCheckedOnEachMasterOfACluster(t *testing.T) {
	t.Parallel()
	first, _ := clusterMember(t)
	second, bus := clusterMember(t)
	f := start(t, first, second)

	host, port, _ := net.SplitHostPort(f.servers[1].Addr())
	f.do(f.servers[0], "CLUSTER", "ADDSLOTSRANGE", "0", "8191")
	f.do(f.servers[1], "CLUSTER", "ADDSLOTSRANGE", "8192", "16383")
	f.do(f.servers[0], "CLUSTER", "MEET", host, port, bus)
	isForming := func(s *process.Server) bool {
		info, err := s.Do("CLUSTER", "INFO")
		return err != nil || !strings.Contains(info.(string), "cluster_state:ok")
	}
	require.Eventually(t, func() bool { return !slices.ContainsFunc(f.servers[:2], isForming) }, limit, 10*time.Millisecond)

	f.urls = []string{url(f.servers[0].Addr()) + "?cluster=true"}
	f.do(f.servers[1], "ACL", "SETUSER", "locks", "-client|tracking")
	_, found := f.examine()
	found = slices.DeleteFunc(found, func(x finding) bool { return x.ID != "tracking" })
	require.Len(t, found, 1)
	require.Len(t, found[0].Nodes, 1)
	assert.Regexp(t, " shard .*:"+port+"$", found[0].Nodes[0])
}
