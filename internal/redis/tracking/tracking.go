// Package tracking lets a node tell the holder of a lock that its key has changed, as Redis does with
// CLIENT TRACKING.
//
// A report only makes the holder confirm its lock, and is never a vote. A node may therefore report too
// often, or never, so tracking is no part of the contract for custom nodes.
package tracking

import "github.com/quorumlock/redlock/node"

// A Holder has a key on the nodes.
type Holder interface {
	// Changed reports that the key may have changed on the node with the given index. It does not block.
	Changed(index int)
}

// A Watch asks a node for one report, at the next change of a key.
type Watch struct {
	Holder Holder
	Index  int // the node's index, as in the holder's requests
}

// Report tells the holder of the change. The caller must hold no mutex. It must also have given the holder
// all earlier answers, because such an answer would end the holder's doubt again.
func (w Watch) Report() { w.Holder.Changed(w.Index) }

// A Watcher is a [node.Receiver] for an extension that may start a watch.
type Watcher interface {
	// Holder returns whom to tell if the extended key changes, or nil. The result is constant.
	Holder() Holder
}

// WatchOf returns the watch that begins if the node answers r with VoteYes, if there is one.
func WatchOf(r *node.Request) (Watch, bool) {
	watcher, ok := r.To.(Watcher)
	if !ok {
		return Watch{}, false
	}
	holder := watcher.Holder()
	return Watch{Holder: holder, Index: r.Index}, holder != nil
}

// A Tracker is a node that can also start a watch without an extension.
type Tracker interface {
	// Track reads key, and starts w if the key has value. Otherwise it reports w. Track does nothing if the
	// node already has that watch, or cannot track keys at present.
	//
	// The read precedes any later request. The caller may hold a mutex, so Track must neither block nor
	// report on the caller's goroutine.
	Track(key, value string, w Watch)
}

// A Delegate gives the node that embeds it a [Tracker], but no exported method. That keeps tracking out of
// the API of a public type.
type Delegate struct{ to Tracker }

// DelegateTo returns a Delegate for t.
func DelegateTo(t Tracker) Delegate { return Delegate{to: t} }

func (d Delegate) tracker() Tracker { return d.to }

// TrackerOf returns the Tracker of n, if n is a Tracker or embeds a [Delegate].
func TrackerOf(n node.Node) (Tracker, bool) {
	if d, ok := n.(interface{ tracker() Tracker }); ok {
		return d.tracker(), true
	}
	t, ok := n.(Tracker)
	return t, ok
}
