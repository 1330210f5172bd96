package scenario

import (
	"context"
	"errors"
	"time"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/bench/internal/fleet"
	"github.com/quorumlock/redlock/internal/redis/redisnode"
	"github.com/quorumlock/redlock/internal/redis/tracking"
	"github.com/quorumlock/redlock/internal/testkit/redisnodetest"
	"github.com/quorumlock/redlock/node"
)

// An eager node marks every request as begun immediately, so that the client cannot cancel it. A
// client normally cancels the unsent requests of a slow node once a quorum has decided, and then
// sends fewer commands than the formula predicts. Eager nodes keep the counts exact on a busy
// machine.
type eager struct{ node.Node }

func (n eager) Send(r *node.Request) {
	if r.Begin() {
		n.Node.Send(&node.Request{Command: r.Command, Timeout: r.Timeout, Index: r.Index, To: forwarder{r}})
	}
}

// Track implements [tracking.Tracker].
func (n eager) Track(key, value string, w tracking.Watch) {
	n.Node.(tracking.Tracker).Track(key, value, w)
}

// A forwarder is the receiver of a request's copy. It gives the copy the watch of the original.
type forwarder struct{ original *node.Request }

func (f forwarder) Answered(_ *node.Request, a node.Answer) { f.original.Answer(a) }

// Holder implements [tracking.Watcher].
func (f forwarder) Holder() tracking.Holder {
	watch, _ := tracking.WatchOf(f.original)
	return watch.Holder
}

// openEager returns a client of eager nodes. It connects to all nodes first, so that no handshake
// is counted later.
func openEager(ctx context.Context, f *fleet.Fleet, opts *redlock.Options) (*redlock.Client, error) {
	// With the default TCPKeepAlive, an idle connection would add a PING to the count.
	settings := redisnode.Settings{NodeTimeout: countTimeout, TCPKeepAlive: time.Hour}
	hasLongTimeouts := opts.NodeTimeout > settings.NodeTimeout

	var nodes []node.Node
	var failed []error
	for _, opt := range fleet.Options(f.Addrs()) {
		n := redisnodetest.NewWith(opt, settings)
		redisnode.SetPatient([]node.Node{n}, hasLongTimeouts) // the client cannot reach a wrapped node
		nodes = append(nodes, eager{n})
		failed = append(failed, n.Connect(ctx))
	}
	if err := errors.Join(failed...); err != nil {
		for _, n := range nodes {
			_ = n.Close()
		}
		return nil, err
	}
	return redlock.NewFrom(nodes, opts)
}
