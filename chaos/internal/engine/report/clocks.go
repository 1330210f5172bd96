package report

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/quorumlock/redlock/chaos/history"
)

// clocks summarizes the measured offsets of each clock, with nodes before clients.
func clocks(h *history.History) []Clock {
	type owner struct{ node, client int }
	at := map[owner]int{}
	var all []Clock
	var order []owner
	for i := range h.Events {
		e := &h.Events[i]
		if e.Kind != history.Offset {
			continue
		}
		w, offset := owner{e.Node, e.Client}, millis(e.Offset)
		j, ok := at[w]
		if !ok {
			j = len(all)
			at[w], order = j, append(order, w)
			of := fmt.Sprintf("node %d", w.node)
			if w.node == 0 {
				of = fmt.Sprintf("client %d", w.client)
			}
			all = append(all, Clock{Of: of, LowMS: offset, HighMS: offset})
		}
		c := &all[j]
		c.Measured++
		c.LowMS, c.HighMS, c.LastMS = min(c.LowMS, offset), max(c.HighMS, offset), offset
	}
	slices.SortFunc(order, func(a, b owner) int {
		return cmp.Or(cmp.Compare(a.client, b.client), cmp.Compare(a.node, b.node))
	})
	sorted := make([]Clock, len(all))
	for i, w := range order {
		sorted[i] = all[at[w]]
	}
	return sorted
}
