//go:build unix

package run

import (
	"context"
	"errors"
	"strings"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/cmd/redlock/internal/display"
	"github.com/quorumlock/redlock/cmd/redlock/internal/exit"
)

// noteNode logs that a node has restarted. It does not wait for the log, which can block and
// would then delay the node's replies.
func (v *invocation) noteNode(h redlock.NodeHealth) {
	if h.State == redlock.NodeRestarted {
		go v.notice("a node has restarted and does not vote yet", "node", h.Node, "votes_at", display.NotBefore(h.VotesAt))
	}
}

// explainRestarts rewrites an outage that only the restart guard causes, and returns any other
// error unchanged. The library names at most three nodes and gives relative times, which mean
// little in a mail from cron.
func (v *invocation) explainRestarts(err error) error {
	var failed *redlock.QuorumError
	if !errors.Is(err, redlock.ErrRestarted) || errors.Is(err, context.Canceled) || !errors.As(err, &failed) {
		return err
	}
	var nodes []string
	for _, n := range failed.Nodes {
		if !n.VotesAt.IsZero() {
			nodes = append(nodes, n.Node+" votes again at "+display.NotBefore(n.VotesAt))
		} else if n.Vote.Failed() {
			nodes = append(nodes, n.String())
		}
	}
	return exit.Errorf(exit.NoQuorum, "cannot acquire %q: no quorum, because nodes restarted within -restart-guard %v: %s; retry then, or use a -wait longer than the guard",
		v.name, v.masters.RestartGuard, strings.Join(nodes, "; "))
}
