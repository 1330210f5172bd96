//go:build unix

package run

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/cmd/redlock/internal/display"
	"github.com/quorumlock/redlock/cmd/redlock/internal/exit"
	"github.com/quorumlock/redlock/internal/lock/nodeset"
	"github.com/quorumlock/redlock/internal/tools/duration"
)

// noteNode logs that a node has restarted. It does not wait for the log, which can block and
// would then delay the node's replies.
func (v *invocation) noteNode(h redlock.NodeHealth) {
	if h.State == redlock.NodeRestarted {
		go v.notice("a node has restarted and does not vote yet", display.Restart(h))
	}
}

// explainRestarts rewrites the error for an outage caused by the restart guard, and returns any
// other error unchanged. The library's message names at most three nodes and uses relative times,
// which are unhelpful in an email from cron.
func (v *invocation) explainRestarts(err error) error {
	var failed *redlock.QuorumError
	if !errors.Is(err, redlock.ErrRestarted) || errors.Is(err, context.Canceled) || !errors.As(err, &failed) {
		return err
	}
	var nodes []string
	remedy := "retry then"
	for _, n := range failed.Nodes {
		switch uptime := nodeset.NegativeUptime(n.Err); {
		case uptime < 0:
			nodes = append(nodes, fmt.Sprintf("%s has a negative uptime of %v, because its clock was set back", n.Node, uptime))
			remedy = "restart the nodes whose uptime is negative, one at a time and with redlock repair after each"
		case !n.VotesAt.IsZero():
			nodes = append(nodes, n.Node+" votes again at "+display.NotBefore(n.VotesAt))
		case n.Vote.Failed():
			nodes = append(nodes, n.String())
		}
	}
	return exit.Errorf(exit.NoQuorum, "cannot acquire %q: no quorum, because nodes restarted within -restart-guard %v: %s; %s, or use a -wait longer than the guard",
		v.name, duration.Format(v.masters.RestartGuard), strings.Join(nodes, "; "), remedy)
}
