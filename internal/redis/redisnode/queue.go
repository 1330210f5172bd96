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

// turns tracks the requests that wait in the server's queues; see node.OpQueue. The server
// publishes grants on a separate connection, the listener; see queue_listener.go. A lost message is
// harmless: the request is answered when its wait ends, and the client then polls again.
type turns struct {
	sender  *sender
	channel string // Pub/Sub channel on which the server publishes grants

	mu        sync.Mutex       // guards the fields below, except heard; locked before the sender's mutex
	listener  *socket          // the connection that is subscribed to channel, or nil
	listening bool             // listen is still connecting
	used      time.Time        // when a request last arrived or was seen waiting
	refusal   node.Answer      // the answer to requests during the backoff
	until     time.Time        // end of the backoff after a failed subscription
	pending   []*turn          // requests that wait for a listener
	expected  map[string]*turn // requests that were passed to the sender, by value

	heard atomic.Bool // the listener has received data since its last PING
}

// A turn is the state of one waiting OpQueue request.
type turn struct {
	r         *node.Request
	timer     clock.Timer   // ends the wait for a listener or a grant; code that stops it must answer r
	earlyVote node.Vote     // set if a message overtook the reply: VoteYes for a grant, VoteQueued for a poll
	hold      time.Duration // the wait time from a holder's announcement, which can also precede the reply
	found     node.Answer   // the server's VoteQueued reply
}

var errMissed = errors.New("no connection on which the server could tell whose turn it is")

func newTurns(s *sender) *turns {
	return &turns{sender: s, channel: newChannel(), expected: map[string]*turn{}}
}

// newChannel returns a unique channel name. Clients that shared a channel would keep each other's dead
// waiters alive.
func newChannel() string {
	var id [16]byte
	rand.Read(id[:]) // never fails
	return "redlock:wake:" + hex.EncodeToString(id[:])
}

// send sends an OpQueue. If there is no listener yet, the request first waits for a subscription.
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

// enqueueLocked hands r to the sender, which passes its answer to replied.
func (t *turns) enqueueLocked(r *node.Request) error {
	err := t.sender.enqueue(newCall(r, time.Now()))
	if err == nil {
		t.expected[r.Value] = &turn{r: r}
	}
	return err
}

// replied handles the sender's answer to an OpQueue. On VoteQueued, it parks r for up to a.Left.
// Messages arrive on another connection, so a message for r may already have been handled.
func (t *turns) replied(r *node.Request, a node.Answer) {
	isQueued := a.Vote == node.VoteQueued
	wait := a.Left
	if isQueued {
		a.Left = 0 // the client would read Left as a key's TTL, but here it is only the wait time
		// ParkWith answers r if the client has tried to withdraw it. The receiver of an answer may
		// send further requests, so t.mu must not be held yet.
		r.ParkWith(a)
	}

	t.mu.Lock()
	w := t.expected[r.Value]
	isTracked := w != nil && w.r == r
	switch {
	case !isTracked:
		// abandon has dropped r, or a newer request for the value has replaced it and must keep the
		// entry. No grant can reach r, so r must not wait for one.
		if isQueued {
			a.Err = errMissed
		}
	case !isQueued:
		// The reply itself is a grant or a failure, so there is nothing to wait for.
		delete(t.expected, r.Value)
	case r.IsAnswered():
		// The client has withdrawn r, so nobody waits for a grant. The answer below is ignored.
		delete(t.expected, r.Value)
	case w.earlyVote == node.VoteQueued:
		// A "poll" message overtook the reply. The key may now expire before the wait would end, so
		// the client must ask again instead of waiting.
		delete(t.expected, r.Value)
	case w.earlyVote == node.VoteYes:
		// The grant overtook the reply. It is not a stale grant from before this request: the reply
		// would then be VoteYes, unless the key had expired, and with it the request's TTL.
		delete(t.expected, r.Value)
		a = node.Answer{Vote: node.VoteYes}
	default:
		// r is in the server's queue, and a message or the timer answers it later. If the holder
		// has already announced when it will release the key, that time replaces the reply's wait.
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

// drop stops tracking w, which is about to be answered.
func (t *turns) drop(w *turn) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.expected[w.r.Value] == w {
		delete(t.expected, w.r.Value)
	}
}

// handleMessage handles a Pub/Sub message: "VALUE" grants the key, "poll VALUE" ends the wait
// early, and "next ..." reschedules the wait. See turns.lua, mark.lua and announce.lua.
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
	case w == nil: // no request is waiting; a client that gave up releases the key itself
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

// forget stops tracking a value that the client is releasing. It withdraws the value's requests
// that are still waiting for a listener.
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

// abandon answers all parked requests with VoteQueued and err, because they may miss their grants.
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
