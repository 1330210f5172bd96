package display

import (
	"log/slog"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/lock/nodeset"
)

// Restart returns the log attributes of a node that does not vote yet, as an inlined group. A
// negative uptime means that the node's clock was set back, so the node's next process must also
// wait before it votes.
func Restart(h redlock.NodeHealth) slog.Attr {
	attrs := []slog.Attr{slog.String("node", h.Node), slog.String("votes_at", NotBefore(h.VotesAt))}
	if uptime := nodeset.NegativeUptime(h.Err); uptime < 0 {
		attrs = append(attrs, slog.String("negative_uptime", uptime.String()))
	}
	return slog.Attr{Value: slog.GroupValue(attrs...)}
}
