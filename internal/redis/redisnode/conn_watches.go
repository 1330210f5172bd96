package redisnode

import (
	"maps"
	"slices"

	"github.com/quorumlock/redlock/internal/redis/resp"
	"github.com/quorumlock/redlock/internal/redis/tracking"
	"github.com/quorumlock/redlock/node"
)

// watches has the keys that the server tracks for a connection, and turns its pushes into reports.
//
// An extension that changes its key's TTL causes a push too. That echo is not reported, or each renewal would
// cost a confirmation. Redis 6 sends it just before the extension's reply, and later versions just after it.
type watches struct {
	byKey map[string]tracking.Watch // nil until the server has agreed to track keys
	echo  string                    // the key whose echo may follow the latest reply, or ""
	due   []tracking.Watch          // the watches that the reader has yet to report
}

func (w *watches) enable() { w.byKey = map[string]tracking.Watch{} }

func (w *watches) isEnabled() bool { return w.byKey != nil }

// add records that key is tracked, and has the value of watch's holder.
func (w *watches) add(key string, watch tracking.Watch) {
	if !w.isEnabled() {
		return
	}
	if w.byKey[key] != watch {
		w.fire(key) // an earlier holder has lost the key
		w.byKey[key] = watch
	}
}

// fire ends the watch of key, if there is one, and schedules its report.
func (w *watches) fire(key string) {
	if watch, ok := w.byKey[key]; ok {
		delete(w.byKey, key)
		w.due = append(w.due, watch)
	}
}

// answered records the reply to a request.
func (w *watches) answered(c *call, vote node.Vote, reply resp.Value) {
	if !w.isEnabled() {
		return
	}

	watch, startsWatch := c.watch()
	switch key := c.r.Key; {
	case vote == node.VoteYes && startsWatch:
		w.add(key, watch)
		if reply.Int != extendedEnough && !c.pushed {
			w.echo = key
		}
	case vote == node.VoteYes && c.r.Op.Deletes():
		delete(w.byKey, key)
	case c.pushed: // the extension has changed nothing, so that push was no echo
		w.fire(key)
	}
}

// pushed handles a push message. next is the call that the next reply answers, or nil.
func (w *watches) pushed(message resp.Value, next *call) {
	kind, size, _ := resp.Parse(message.Data) // the whole message has been parsed before
	if string(kind.Data) != "invalidate" {
		return
	}

	keys, _, _ := resp.Parse(message.Data[size:])
	if keys.Kind != resp.Array { // a flush, of any database
		w.due = slices.AppendSeq(w.due, maps.Values(w.byKey))
		clear(w.byKey)
		return
	}
	for range keys.Int {
		key, size, _ := resp.Parse(keys.Data)
		keys.Data = keys.Data[size:]
		w.invalidated(string(key.Data), next)
	}
}

func (w *watches) invalidated(key string, next *call) {
	switch _, startsWatch := next.watch(); {
	case key == w.echo:
		w.echo = ""
	case startsWatch && next.r.Key == key:
		next.pushed = true // the reply shows whether the key is still there
	default:
		w.fire(key)
	}
}

// watch returns the watch that begins if the server accepts c, if there is one. c may be nil.
func (c *call) watch() (tracking.Watch, bool) {
	if c == nil || c.r == nil || c.r.Op != node.OpExtend {
		return tracking.Watch{}, false
	}
	return tracking.WatchOf(c.r)
}

// pushedLocked handles a push message.
func (c *conn) pushedLocked(message resp.Value) {
	var next *call
	if calls := c.inFlight.all(); len(calls) > 0 {
		next = &calls[0]
	}
	c.watches.pushed(message, next)
}

func reportAll(due []tracking.Watch) {
	for _, watch := range due {
		watch.Report()
	}
}
