package redlock

import (
	"container/heap"
	"container/list"
	"time"

	"github.com/quorumlock/redlock/clock"
	"github.com/quorumlock/redlock/internal/ledger"
	"github.com/quorumlock/redlock/node"
)

const (
	maxSearches = 10_000 // bounds the searches on a node
	maxUndos    = 256    // and their undos under way at once, also when a node comes back

	// A recheck repeats an undo that the node refused, or answered while the SET could
	// still arrive. Rechecks on one node are at least minRecheckGap apart. Those that wait
	// for a SET back off until they are idleRecheckGap apart on average.
	minRecheckGap  = 6 * time.Millisecond
	idleRecheckGap = 50 * time.Millisecond
)

// A search looks for a key that an attempt nobody holds may have left on a node,
// and deletes it.
//
// While a SET is unanswered, "absent" proves nothing: the SET may still be on
// its way. So the undo is repeated until it deleted the key, or until the node says
// that there is none when the key would have expired, had it been set at the node's
// first answer since. A SET that arrives even later lives for its TTL; no client can
// prevent that. A search is given up after twice the key's life if the node does not say
// so much.
//
// The pauses double, up to a part of the key's life: a thousand keys that live for an
// hour are not worth a thousand commands a second.
type search struct {
	value      string
	command    *node.Command // the undo
	life       time.Duration // how long the key lives at most once it is set
	unanswered bool          // a SET may still arrive
	keys       int           // how many may turn up, one after the other
	heard      bool          // the node has answered since
	heardAt    time.Duration // when, if heard
	recheck    bool          // the next undo is a recheck
	paced      bool          // at is the time slot reserved for that recheck

	began time.Duration
	at    time.Duration // when to undo again
	pause time.Duration // from one undo to the next
	age   *list.Element // in the order of their beginnings
	index int           // in the heap; -1: an undo is under way
}

// longest returns the longest pause while the node has the given number of searches:
// 1/64 of the key's life, between a second and a minute, or more if rechecks are many.
func (s *search) longest(searches int) time.Duration {
	longest := max(maxPause, min(s.life/64, time.Minute))
	if s.recheck && s.unanswered {
		longest = max(longest, min(time.Duration(searches)*idleRecheckGap, s.life/4))
	}
	return longest
}

// over reports whether an answer to the undo, or the time, ends the search.
func (s *search) over(v node.Vote, now time.Duration) (OrphanState, bool) {
	if v == node.VoteYes {
		s.keys--
		if s.keys <= 0 {
			return OrphanDeleted, true
		}
	}
	if v.Replied() && !s.heard {
		s.heard, s.heardAt = true, now
	}
	if (v == node.VoteAbsent || v == node.VoteForeign) && (!s.unanswered || now-s.heardAt >= s.life) {
		return OrphanGone, true
	}
	if now-s.began >= 2*s.life {
		return OrphanDropped, true
	}
	return OrphanPending, false
}

// A reaper looks for what attempts that nobody holds may have left on one node. Its
// searches are kept by token and by time. The voter's mutex guards it, and is held when a
// method is called whose name ends in Locked.
type reaper struct {
	voter    *voter
	byValue  map[string]*search
	queue    searchQueue // those with no undo under way
	ages     list.List   // all, the oldest first
	undos    int         // under way
	timer    clock.Timer
	nextSlot time.Duration // the earliest free time for a recheck
}

// addLocked begins a search, or brings a known one up to date, and returns the search
// that had to be dropped for it, if any.
func (r *reaper) addLocked(s *search) (dropped *search, added bool) {
	if known := r.byValue[s.value]; known != nil {
		known.unanswered = known.unanswered || s.unanswered
		known.keys = max(known.keys, s.keys)
		known.heard = known.heard && s.heard
		known.heardAt = max(known.heardAt, s.heardAt)
		known.life = max(known.life, s.life)
		known.began = s.began
		return nil, false
	}
	if r.byValue == nil {
		r.byValue = make(map[string]*search)
	}
	if len(r.byValue) >= maxSearches {
		dropped = r.ages.Front().Value.(*search)
		r.removeLocked(dropped)
	}
	s.age = r.ages.PushBack(s)
	r.byValue[s.value] = s
	heap.Push(&r.queue, s)
	return dropped, true
}

func (r *reaper) removeLocked(s *search) {
	delete(r.byValue, s.value)
	r.ages.Remove(s.age)
	if s.index >= 0 {
		heap.Remove(&r.queue, s.index)
	}
}

// hurryLocked makes every waiting search due: the node answers again.
func (r *reaper) hurryLocked(now time.Duration) {
	for _, s := range r.queue {
		if !s.paced {
			s.at, s.pause = min(s.at, now), 0
		}
	}
	heap.Init(&r.queue)
}

// searchQueue is a heap of searches, the one due next first.
type searchQueue []*search

func (q searchQueue) Len() int           { return len(q) }
func (q searchQueue) Less(i, j int) bool { return q[i].at < q[j].at }
func (q searchQueue) Swap(i, j int) {
	q[i], q[j] = q[j], q[i]
	q[i].index, q[j].index = i, j
}

func (q *searchQueue) Push(x any) {
	s := x.(*search)
	s.index = len(*q)
	*q = append(*q, s)
}

func (q *searchQueue) Pop() any {
	last := len(*q) - 1
	s := (*q)[last]
	(*q)[last] = nil
	*q = (*q)[:last]
	s.index = -1
	return s
}

// reap begins to look for the claim's key on the node, with the command that deletes it; e says what may turn up.
func (r *reaper) reap(c *claim, command *node.Command, e ledger.Effect) {
	v := r.voter
	now := v.fleet.now()
	s := &search{
		value:      c.value,
		command:    command,
		life:       c.life(),
		unanswered: e.Open,
		keys:       e.Keys,
		heard:      !e.Open, // its expiry has been running ever since
		heardAt:    now,
		began:      now,
		at:         now + minPause,
		pause:      minPause,
	}
	v.mu.Lock()
	dropped, added := r.addLocked(s)
	r.armLocked(now)
	v.mu.Unlock()
	if added {
		v.fleet.orphans.add(s.value)
		r.trace(s, OrphanPending)
	}
	if dropped != nil {
		r.end(dropped, OrphanDropped)
	}
}

// resolveSet tells the search for value, if there is one, that its SET has been
// answered after all: from now on "absent" is the truth.
func (r *reaper) resolveSet(value string) {
	now := r.voter.fleet.now()
	r.voter.mu.Lock()
	defer r.voter.mu.Unlock()
	if s := r.byValue[value]; s != nil {
		s.unanswered, s.recheck = false, false
		if s.index >= 0 {
			s.at = now
			heap.Fix(&r.queue, s.index)
		}
		r.armLocked(now)
	}
}

// end tells the client and Trace how a search ended.
func (r *reaper) end(s *search, state OrphanState) {
	r.voter.fleet.orphans.remove(s.value)
	r.trace(s, state)
}

func (r *reaper) trace(s *search, state OrphanState) {
	if t := r.voter.fleet.trace; t.Orphan != nil {
		t.Orphan(OrphanInfo{Node: r.voter.name, Key: s.command.Key, Token: s.value[:2*tokenBytes], State: state})
	}
}

// armLocked sets the timer to the time of the next undo.
func (r *reaper) armLocked(now time.Duration) {
	v := r.voter
	if len(r.queue) == 0 || r.undos > maxUndos/2 || v.fleet.isClosed() {
		return // answers arm the timer when half of them are in: single ones would be small pipelines
	}
	at := r.queue[0].at
	if v.state() != healthy {
		if v.probe != nil {
			return // its answer arms the timer
		}
		at = max(at, v.probeAt)
	}
	if r.timer == nil {
		r.timer = v.fleet.clock.AfterFunc(at-now, r.sendDue)
		return
	}
	r.timer.Reset(at - now)
}

// sendDue sends the undos that are due: one if the node is silent.
func (r *reaper) sendDue() {
	v := r.voter
	now := v.fleet.now()
	var requests []*request

	v.mu.Lock()
	silent := v.state() != healthy
	if silent && (v.probe != nil || now < v.probeAt) {
		r.armLocked(now)
		v.mu.Unlock()
		return
	}
	batch := maxUndos - r.undos
	if silent {
		batch = min(batch, 1)
	}
	for len(requests) < batch && len(r.queue) > 0 && r.queue[0].at <= now {
		if s := r.queue[0]; s.recheck && !s.paced {
			r.paceLocked(s, now)
			continue
		}
		s := heap.Pop(&r.queue).(*search)
		requests = append(requests, newUndo(r, s))
	}
	r.undos += len(requests)
	if silent && len(requests) > 0 {
		v.probe = requests[0]
	}
	r.armLocked(now)
	v.mu.Unlock()

	for _, u := range requests {
		v.node.Send(&u.Request)
	}
}

// paceLocked moves a due recheck to the next free time slot. The delay counts toward
// its backoff.
func (r *reaper) paceLocked(s *search, now time.Duration) {
	s.at, s.paced = max(now, r.nextSlot), true
	s.pause += s.at - now
	r.nextSlot = s.at + minRecheckGap
	heap.Fix(&r.queue, s.index)
}

// stop ends all searches of a closed client.
func (r *reaper) stop() {
	r.voter.mu.Lock()
	defer r.voter.mu.Unlock()
	if r.timer != nil {
		r.timer.Stop()
	}
	r.byValue, r.queue = nil, nil
	r.ages.Init()
}

// An undo is one deletion of a search.
type undo struct {
	request

	reaper    *reaper
	search    *search
	beforeSet bool // sent while the SET was unanswered
}

func newUndo(r *reaper, s *search) *request {
	u := &undo{reaper: r, search: s, beforeSet: s.unanswered}
	u.Request = node.Request{Command: s.command, Timeout: r.voter.fleet.nodeTimeout, To: u, Sent: time.Now()}
	return &u.request
}

// Answered implements node.Receiver.
func (u *undo) Answered(_ *node.Request, a node.Answer) {
	r, s := u.reaper, u.search
	v := r.voter
	now := v.fleet.now()
	a = checked(a)
	v.observe(&u.request, a, time.Since(u.Sent))

	v.mu.Lock()
	r.undos--
	if r.byValue[s.value] != s { // dropped meanwhile
		r.armLocked(now)
		v.mu.Unlock()
		return
	}
	vote := a.Vote
	if vote.Denies() && u.beforeSet && !s.unanswered {
		vote, s.pause = node.VoteUnknown, 0 // the SET may have run after this undo
	}
	state, over := s.over(vote, now)
	if over {
		r.removeLocked(s)
	} else {
		s.recheck, s.paced = a.Vote == node.VoteError || s.unanswered && a.Vote.Replied(), false
		s.pause = longer(s.pause, s.longest(len(r.byValue)))
		s.at = now + s.pause
		heap.Push(&r.queue, s)
	}
	r.armLocked(now)
	v.mu.Unlock()
	if over {
		r.end(s, state)
	}
}
