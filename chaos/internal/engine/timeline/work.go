package timeline

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/humanize"
)

// works collects the clients' critical sections, from the read of the store to the write.
func (t *tracks) works(v *history.Intervals) {
	read := map[history.Holding]*history.Event{}
	end := func(h history.Holding, at time.Duration, wrote bool, ended string) {
		r := read[h]
		if r == nil {
			return
		}
		delete(read, h)
		if b := v.HoldIntervalOf(r); !wrote && b != nil && r.At <= b.To {
			at = min(at, b.To) // there is no evidence that the work outlasted the lock
		}
		c := t.client(h.Client)
		c.works = append(c.works, bar{
			Span: history.Span{From: r.At, To: at}, token: h.Token, owner: h.Client, ended: ended,
			title: fmt.Sprintf("critical section of %s, %s to %s: %s", history.Owner(h.Client), humanize.Instant(r.At), humanize.Instant(at), ended),
		})
	}
	for i := range v.Events {
		e := &v.Events[i]
		h := history.Holding{Client: e.Client, Token: e.Token}
		switch e.Kind {
		case history.Read:
			if e.Name == t.name {
				read[h] = e
			}
		case history.Write:
			end(h, e.At, true, fmt.Sprintf("read version %d, wrote %d", e.Based, e.Version))
		case history.Release, history.Lost:
			end(h, e.At, false, "wrote nothing")
		case history.Crash:
			for o := range read {
				if o.Client == e.Client {
					end(o, e.At, false, "crashed")
				}
			}
		}
	}
	for _, c := range t.clients {
		byTime(c.works)
	}
}

// stalls finds the pauses and crashes of the clients.
func (t *tracks) stalls(v *history.Intervals) {
	since := map[int]time.Duration{}
	wake := func(client int, at time.Duration) {
		from, ok := since[client]
		if !ok {
			return
		}
		delete(since, client)
		c := t.client(client)
		c.stalls = append(c.stalls, bar{
			Span: history.Span{From: from, To: at}, owner: client,
			title: fmt.Sprintf("%s is paused, %s to %s", history.Owner(client), humanize.Instant(from), humanize.Instant(at)),
		})
	}
	for i := range v.Events {
		switch e := &v.Events[i]; e.Kind {
		case history.Stall:
			if _, ok := since[e.Client]; !ok {
				since[e.Client] = e.At
			}
		case history.Wake:
			wake(e.Client, e.At)
		case history.Crash:
			wake(e.Client, e.At)
			c := t.client(e.Client)
			c.crashes = append(c.crashes, e.At)
		}
	}
	for client := range since {
		wake(client, t.end)
	}
}

// byTime sorts bars by start time, and breaks ties deterministically.
func byTime(bars []bar) {
	slices.SortFunc(bars, func(a, b bar) int {
		return cmp.Or(cmp.Compare(a.From, b.From), cmp.Compare(a.To, b.To),
			cmp.Compare(a.token, b.token), cmp.Compare(a.title, b.title))
	})
}
