package report

import (
	"cmp"
	"slices"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/humanize"
)

// Servers describes the servers of a run, such as "Redis 7.0.15" or "Redis 7.0.15 and Valkey 8.1.1".
func Servers(h *history.Header) string {
	kinds := slices.Compact(slices.Sorted(slices.Values(h.Servers)))
	return humanize.Clean(cmp.Or(humanize.Listed(kinds), "unknown servers"))
}

// TTLs describes the TTLs of a run, such as "2 s" or "300 ms to 1.5 s".
func TTLs(h *history.Header) string {
	if h.MinTTL == 0 || h.MinTTL == h.MaxTTL {
		return humanize.Length(h.MaxTTL)
	}
	return humanize.Length(h.MinTTL) + " to " + humanize.Length(h.MaxTTL)
}
