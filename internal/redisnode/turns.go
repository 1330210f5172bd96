package redisnode

import (
	"cmp"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorumlock/redlock/clock"
	"github.com/quorumlock/redlock/node"
)

// turns are the requests that wait in the server's queues, see node.OpQueue. The server
// tells whose turn has come over a connection of its own, see listen. Nothing depends on
// that: a request that hears nothing is answered after a while, and its client asks again.
type turns struct {
	sender  *sender
	channel string // on which the server tells the value that has got its key

	mu        sync.Mutex       // held while the sender's is taken, never the other way round
	listener  *socket          // subscribed to channel; nil: none; guarded by mu
	listening bool             // listen runs, and has no connection yet; guarded by mu
	used      time.Time        // when a request came or waited last; guarded by mu
	refusal   node.Answer      // what requests are told before until; guarded by mu
	until     time.Time        // guarded by mu
	pending   []*turn          // those that wait for a listener; guarded by mu
	expected  map[string]*turn // by value: requests handed to the sender; guarded by mu

	heard atomic.Bool // the listener, since it was last asked
}

// A turn is a request that waits.
type turn struct {
	r         *node.Request
	timer     clock.Timer   // ends the wait for a listener, or in the server's queue; whatever stops it answers
	earlyVote node.Vote     // set if a message overtook the reply: VoteYes for a grant, VoteQueued for a poll
	hold      time.Duration // set by a holder's announcement, which can also overtake the reply
	found     node.Answer   // that reply
}

var errMissed = errors.New("no connection on which the server could tell whose turn it is")

func newTurns(s *sender) *turns {
	return &turns{sender: s, channel: newChannel(rand.Read), expected: map[string]*turn{}}
}

// newChannel returns a unique channel name. It panics if read fails, which rand.Read can do
// before Go 1.24: clients that shared a channel would keep each other's dead waiters alive.
func newChannel(read func([]byte) (int, error)) string {
	var id [16]byte
	if _, err := read(id[:]); err != nil {
		panic("redlock: crypto/rand failed to read random data: " + err.Error())
	}
	return "redlock:wake:" + hex.EncodeToString(id[:])
}

// send sends an OpQueue, once the server can tell its turn.
func (t *turns) send(r *node.Request) {
	var refusal node.Answer
	t.mu.Lock()
	now := time.Now()
	t.used = now
	switch {
	case t.listener != nil:
		refusal = notSent(t.enqueueLocked(r))
	case t.sender.closeCtx.Err() != nil:
		refusal = notSent(node.ErrClosed)
	case now.Before(t.until):
		refusal = t.refusal
	case len(t.pending) >= maxQueue:
		refusal = notSent(node.ErrBusy)
	default:
		t.pending = append(t.pending, &turn{r: r, timer: time.AfterFunc(handshakeWait(r.Timeout), func() {
			r.Withdraw(errMissed)
		})})
		if !t.listening {
			t.listening = true
			go t.listen()
		}
	}
	t.mu.Unlock()
	if refusal.Vote != 0 {
		r.Answer(refusal)
	}
}

// notSent returns the answer to a request that was refused because of err, if it was.
func notSent(err error) node.Answer {
	if err == nil {
		return node.Answer{}
	}
	return node.Answer{Vote: node.VoteNotSent, Err: err}
}

// enqueueLocked hands r to the sender, which passes its answer to replied.
func (t *turns) enqueueLocked(r *node.Request) error {
	err := t.sender.enqueue(newCall(r, time.Now()))
	if err == nil {
		t.expected[r.Value] = &turn{r: r}
	}
	return err
}

// replied takes the answer to a request that was sent. If that has to wait it is parked for
// as long as a.Left.
func (t *turns) replied(r *node.Request, a node.Answer) {
	wait := a.Left
	if a.Vote == node.VoteQueued {
		a.Left = 0
		r.Park()
	}
	t.mu.Lock()
	w := t.expected[r.Value]
	switch {
	case w == nil || w.r != r:
		if a.Vote == node.VoteQueued {
			a.Err = errMissed
		}
	case a.Vote != node.VoteQueued || r.IsAnswered() || w.earlyVote == node.VoteQueued:
		delete(t.expected, r.Value)
	case w.earlyVote == node.VoteYes:
		// Were that older than the request, the reply would be a yes, or the key's TTL
		// over, and with it that of the request.
		delete(t.expected, r.Value)
		a = node.Answer{Vote: node.VoteYes}
	default:
		w.found = a
		t.parkLocked(w, cmp.Or(w.hold, wait))
		t.mu.Unlock()
		return
	}
	t.mu.Unlock()
	r.Answer(a)
}

// parkLocked answers w with the server's reply after wait, unless its timer is stopped first.
func (t *turns) parkLocked(w *turn, wait time.Duration) {
	a := w.found
	a.Next = w.hold > 0
	w.timer = t.sender.clock.AfterFunc(wait, func() {
		t.drop(w)
		w.r.Answer(a)
	})
}

// drop forgets a request that is answered.
func (t *turns) drop(w *turn) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.expected[w.r.Value] == w {
		delete(t.expected, w.r.Value)
	}
}

// handleMessage handles a message from the server: the value that has been granted its key, or "poll "
// and a value whose wait must end early. See turns.lua and mark.lua.
func (t *turns) handleMessage(message string) {
	if announcement, ok := strings.CutPrefix(message, "next "); ok {
		t.reschedule(announcement)
		return
	}
	vote := node.VoteYes
	value, poll := strings.CutPrefix(message, "poll ")
	if poll {
		vote = node.VoteQueued
	}
	t.mu.Lock()
	w := t.expected[value]
	switch {
	case w == nil: // its client has given up, and takes the key back
	case w.timer == nil:
		w.earlyVote = vote
		w = nil
	default:
		delete(t.expected, value)
	}
	t.mu.Unlock()
	switch {
	case w == nil || !w.timer.Stop():
	case poll:
		w.r.Answer(w.found)
	default:
		w.r.Answer(node.Answer{Vote: node.VoteYes})
	}
}

// reschedule handles "MICROSECONDS VALUE" from announce.lua: the value's wait ends after that time.
func (t *turns) reschedule(announcement string) {
	micros, value, _ := strings.Cut(announcement, " ")
	hold, err := time.ParseDuration(micros + "us")
	t.mu.Lock()
	defer t.mu.Unlock()
	w := t.expected[value]
	if w == nil || err != nil || hold <= 0 || hold > node.MaxWait {
		return
	}
	w.hold = hold
	if w.timer != nil && w.timer.Stop() {
		t.parkLocked(w, hold)
	}
}

// forget forgets a value that its client takes back. A request that has not been sent never
// will be.
func (t *turns) forget(value string) {
	var unsent []*node.Request
	t.mu.Lock()
	if w := t.expected[value]; w != nil && w.timer != nil && w.r.IsAnswered() {
		w.timer.Stop()
		delete(t.expected, value)
	}
	for _, w := range t.pending {
		if w.r.Value == value && w.timer.Stop() {
			unsent = append(unsent, w.r)
		}
	}
	t.mu.Unlock()
	for _, r := range unsent {
		r.Withdraw(node.ErrWithdrawn)
	}
}

// abandon answers all requests that wait in queues: their turn may be missed, because of err.
func (t *turns) abandon(err error) {
	t.mu.Lock()
	expected := t.expected
	t.expected = map[string]*turn{}
	t.mu.Unlock()
	for _, w := range expected {
		if w.timer != nil && w.timer.Stop() {
			w.found.Err = err
			w.r.Answer(w.found)
		}
	}
}
