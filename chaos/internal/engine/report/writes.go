package report

import (
	"fmt"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/humanize"
)

// writes marks the stale writes and lost updates of h. Package check decides whether
// they are violations.
func writes(h *history.History) (all []Mark) {
	v := h.Intervals()
	for i := range v.Events {
		e := &v.Events[i]
		if e.Kind != history.Write {
			continue
		}
		m := Mark{Name: e.Name, From: e.At, To: e.At, Clients: []int{e.Client}}
		if late := v.Late(e); late > 0 {
			m.Kind, m.Text = StaleWrite, humanize.Length(late)+" after its lock expired"
			all = append(all, m)
		}
		if lost := e.Version - 1; e.Based != lost {
			m.Kind, m.Text = LostUpdate, "overwrote unread "+versions(e.Based+1, lost)
			all = append(all, m)
		}
	}
	return all
}

func versions(from, to int) string {
	if from >= to {
		return fmt.Sprintf("version %d", to)
	}
	return fmt.Sprintf("versions %d to %d", from, to)
}

// Complete returns a copy of run that has exactly one mark for each stale write and lost update in
// its history.
func (run Run) Complete() Run {
	type place struct {
		kind   MarkKind
		name   string
		client int
		at     time.Duration
	}
	own := writes(run.History)
	known := map[place]bool{}
	for i := range own {
		m := &own[i]
		known[place{m.Kind, m.Name, m.Clients[0], m.From}] = true
	}
	for i := range run.Marks {
		m := &run.Marks[i]
		if len(m.Clients) > 0 && (known[place{m.Kind, m.Name, m.Clients[0], m.From}] || known[place{m.Kind, m.Name, m.Clients[0], m.To}]) {
			continue
		}
		own = append(own, *m)
	}
	run.Marks = own
	return run
}
