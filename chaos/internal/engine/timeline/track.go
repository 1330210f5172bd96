package timeline

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/humanize"
)

// A bar is an event with a duration.
type bar struct {
	history.Span
	token string
	owner int    // client number; 0 if unknown
	ended string // how it ended, as display text
	title string // tooltip
}

// An episode is a fault on one node or client, including all connections that it affected.
type episode struct {
	history.Span
	fault string
	with  []int // the affected clients, if the fault targets their connections to a node
	looks []string
}

// isMoment reports whether the episode has no duration.
func (s *episode) isMoment() bool { return s.To <= s.From }

// A reading is a measured clock offset.
type reading struct {
	at     time.Duration
	offset time.Duration
}

// A track holds the events of one client or node.
type track struct {
	number   int
	episodes []episode
	clock    []reading

	// For a client: its acquire calls, holds and critical sections of the shown lock, and its
	// pauses.
	waits, holdIntervals, works, stalls []bar
	elsewhere                           []bar // holds of other locks
	extended, notExtended               []bar // successful and failed extensions
	crashes                             []time.Duration

	// For a node: the keys of the shown lock that it stored.
	keys []bar
}

// tracks holds the events that concern one lock, grouped by client and node.
type tracks struct {
	v       *history.Intervals
	name    string
	clients map[int]*track
	nodes   map[int]*track
	end     time.Duration // end of the run
}

// lanes limits the number of lanes, because a history is untrusted input.
const lanes = 1000

// newTracks builds the tracks for the lock called name.
func newTracks(v *history.Intervals, name string) *tracks {
	t := &tracks{v: v, name: name, clients: map[int]*track{}, nodes: map[int]*track{}, end: v.End}
	for i := range min(v.Clients, lanes) {
		t.client(i + 1)
	}
	for i := range min(v.Nodes, lanes) {
		t.node(i + 1)
	}
	t.waits(v)
	t.holdIntervals(v)
	t.keys(v)
	t.faults(v)
	t.works(v)
	t.stalls(v)
	t.extensions(v)
	return t
}

func (t *tracks) client(number int) *track { return lane(t.clients, number) }
func (t *tracks) node(number int) *track   { return lane(t.nodes, number) }

// lane returns the track of a client or node. Events without a number go to a track that is
// dropped.
func lane(all map[int]*track, number int) *track {
	if number < 1 {
		return &track{}
	}
	if all[number] == nil {
		all[number] = &track{number: number}
	}
	return all[number]
}

// sorted returns the tracks by number.
func sorted(all map[int]*track) []*track {
	return slices.SortedFunc(maps.Values(all), func(a, b *track) int { return cmp.Compare(a.number, b.number) })
}

// granted is the value of bar.ended for a successful acquire call.
const granted = "granted"

// waits finds how long each client waited for the lock.
func (t *tracks) waits(v *history.Intervals) {
	for i := range v.Calls {
		call := &v.Calls[i]
		if call.Name != t.name {
			continue
		}
		ended := "still waiting"
		switch call.Outcome {
		case history.Granted:
			ended = granted
		case history.Crashed:
			ended = "crashed"
		case history.Refused:
			ended = cmp.Or(call.Class, "failed")
			if call.Holder != "" {
				ended += " by " + call.Holder
			}
		}
		c := t.client(call.Client)
		c.waits = append(c.waits, bar{
			Span: call.Span, owner: call.Client, ended: ended,
			title: fmt.Sprintf("%s tries to acquire %s with TTL %v: %s after %s",
				history.Owner(call.Client), humanize.Quoted(call.Name), call.TTL, ended, humanize.Length(call.Length())),
		})
	}
}

// holdIntervals collects the periods in which each client considered itself the holder.
func (t *tracks) holdIntervals(v *history.Intervals) {
	for i := range v.HoldIntervals {
		b := &v.HoldIntervals[i]
		one := bar{Span: b.Span, token: b.Token, owner: b.Client}
		switch {
		case b.Ended == history.Release:
			one.ended = "released"
		case b.Ended == history.Lost:
			one.ended = "reported as lost"
		case b.Ended == history.Crash:
			one.ended = "crashed"
		case b.To > t.end:
			one.To, one.ended = t.end, "until the end of the run"
		case v.Lock != "": // in a harness run, a command's hold ends with its job's last report
			one.ended = "ended"
		default:
			one.ended = "expired"
		}
		one.title = fmt.Sprintf("%s holds %s, %s to %s (%s), %s; token %s", history.Owner(b.Client),
			humanize.Quoted(b.Name), humanize.Instant(one.From), humanize.Instant(one.To), humanize.Length(one.Length()), one.ended, humanize.Short(b.Token))
		c := t.client(b.Client)
		if b.Name == t.name {
			c.holdIntervals = append(c.holdIntervals, one)
		} else {
			c.elsewhere = append(c.elsewhere, one)
		}
	}
}

// keys collects the lock keys that each node stored.
func (t *tracks) keys(v *history.Intervals) {
	for _, k := range v.Keys() {
		if k.Name != t.name {
			continue
		}
		ended, owner := "expired on the node's clock", "a failed attempt"
		switch {
		case k.Ended == history.Deleted:
			ended = "deleted"
		case k.Ended == history.Kept:
			// No deletion was recorded, but the key must have gone: the node would not have
			// set the next one otherwise.
			ended = "removed no later than that"
		case k.To >= t.end:
			ended = "until the end of the run"
		}
		if k.Client > 0 {
			owner = history.Owner(k.Client)
		}
		n := t.node(k.Node)
		n.keys = append(n.keys, bar{
			Span: k.Span, token: k.Token, owner: k.Client, ended: ended,
			title: fmt.Sprintf("node %d stores the key of %s, %s to %s, %s; token %s", k.Node,
				owner, humanize.Instant(k.From), humanize.Instant(k.To), ended, humanize.Short(k.Token)),
		})
	}
	for _, n := range t.nodes {
		byTime(n.keys)
	}
}

// faults finds the faults of each client and node, and the readings of its clock.
func (t *tracks) faults(v *history.Intervals) {
	for i := range v.Faults {
		e := &v.Faults[i]
		if e.Node > 0 {
			t.node(e.Node).add(e)
		} else {
			t.client(e.Client).add(e)
		}
	}
	for i := range v.Events {
		e := &v.Events[i]
		if e.Kind != history.Offset {
			continue
		}
		of := t.client(e.Client)
		if e.Node > 0 {
			of = t.node(e.Node)
		}
		of.clock = append(of.clock, reading{e.At, e.Offset})
	}
}

// add adds a fault. A fault that acts on a node's connections to several clients at the same time
// is one episode.
func (l *track) add(e *history.Episode) {
	for i := len(l.episodes) - 1; i >= 0 && l.episodes[i].From == e.From; i-- {
		o := &l.episodes[i]
		if e.Client > 0 && len(o.with) > 0 && o.fault == e.Fault && o.Span == e.Span {
			if !slices.Contains(o.with, e.Client) {
				o.with = append(o.with, e.Client)
			}
			o.looks = append(o.looks, e.Looks...)
			return
		}
	}
	one := episode{Span: e.Span, fault: e.Fault, looks: slices.Clone(e.Looks)}
	if e.Node > 0 && e.Client > 0 {
		one.with = []int{e.Client}
	}
	l.episodes = append(l.episodes, one)
}
