package proxy

import (
	"bufio"
	"errors"
	"slices"
	"time"

	"github.com/quorumlock/redlock/internal/testbed/seeded"
)

// readRequests reads the client's requests until the client closes the connection.
func (s *session) readRequests() {
	begin := &message{conn: s.number, event: true}
	if e := s.proxy.network(begin, ToServer); e.lostTo != nil {
		s.lostTo(e.lostTo)
		s.dropRequests = true
	} else {
		s.toServer.put(parcel{operation: connect, effect: e})
	}
	r := bufio.NewReaderSize(source{s.client, s}, s.proxy.buffer)
	defer s.clientEnded()
	switch encrypted, err := startsWithTLS(r); {
	case err != nil:
		return
	case encrypted:
		s.passRequests(r)
		return
	}
	for s.toServer.waitForRoom(s.done) {
		q, err := readRequest(r)
		if err == nil {
			s.request(q)
			continue
		}
		if errors.Is(err, errMalformed) {
			s.streams = true
			s.request(&request{raw: q.raw})
			s.passRequests(r)
		}
		return
	}
}

// passRequests forwards the rest of the client's bytes without parsing them.
func (s *session) passRequests(r *bufio.Reader) {
	s.streams = true
	_ = pass(r, s.toServer, s.done, func(raw []byte) { s.request(&request{raw: raw}) })
}

// clientEnded forwards the client's close to the server, after the queued requests. Faults never
// drop the close, because it affects no keys and dropping it would leak connections.
func (s *session) clientEnded() {
	s.mu.Lock()
	s.clientGone = true
	over := s.serverGone && s.dropReplies || s.hungUp
	s.mu.Unlock()
	s.toServer.put(parcel{operation: finish}) // ignored if the lane is closed
	if over {
		s.end(false)
	}
	s.toServer.wake()
}

// request handles one request from the client.
func (s *session) request(q *request) {
	s.mu.Lock()
	over := s.hungUp || s.ended
	s.dropRequests = s.dropRequests || s.silenced
	s.mu.Unlock()
	if over {
		s.end(false)
		return
	}
	s.requests++
	now := time.Now()
	m := &message{conn: s.number, number: s.requests, request: q, idle: now.Sub(s.latest)}
	if observe := s.proxy.observer.Load(); observe != nil && len(q.ends) > 0 {
		m.done = (*observe)(q.args())
	}
	if s.dropRequests {
		m.report(nil, DropRequest)
		return
	}
	s.latest = now
	out := parcel{raw: q.raw, effect: s.proxy.network(m, ToServer)}
	s.streams = s.streams || q.isAny(streaming)
	switch {
	case out.lostTo != nil:
		s.lostTo(out.lostTo)
		m.report(nil, DropRequest)
		s.dropRequests = true
	case s.streams || len(q.ends) == 0:
		s.toServer.put(out)
	default:
		r, dice := s.proxy.commandFault(m)
		if r == nil {
			s.forward(m, out, nil)
		} else {
			s.applyCommandFault(r, dice, m, out)
		}
		if q.isAny(handshake[:3]) { // HELLO, AUTH, SELECT
			s.recordSetup(q)
		}
	}
}

// forward sends a request to the server. r is the fault to apply to the reply, or nil.
func (s *session) forward(m *message, out parcel, r *rule) {
	s.expect(slot{message: m, rule: r})
	if !s.toServer.put(out) {
		s.proxy.deliverLate(out)
	}
}

// applyCommandFault handles a request that the command fault r has selected.
func (s *session) applyCommandFault(r *rule, dice seeded.Dice, m *message, out parcel) {
	if r.Kind == DropRequest || r.Kind == Reset || r.Kind == ErrorReply {
		m.report(nil, r.Kind)
	}
	switch r.Kind {
	case DropRequest:
		s.proxy.count(r.Kind)
		s.lostTo(r)
		s.dropRequests = true
	case Reset:
		s.proxy.count(r.Kind) // count before the client can see the reset
		s.end(true)
	case ErrorReply:
		s.proxy.count(r.Kind)
		s.expect(slot{message: m, rule: r, raw: r.errorReply()})
	case LateDeliver:
		s.proxy.count(r.Kind)
		s.forward(m, s.makeLate(out, r.delay(dice)), nil)
	case Duplicate:
		s.proxy.count(r.Kind)
		if d := r.delay(dice); d > 0 {
			s.forwardWithLateCopy(m, out, d)
		} else {
			s.forward(m, out, nil)
			s.forward(m, out, r)
		}
	case EOFAfterApply, Cut:
		// Drop the rest of the pipeline. Otherwise timing would decide whether the server runs it.
		s.dropRequests = true
		s.forward(m, out, r)
	case DropReply:
		s.forward(m, out, r)
	}
}

// forwardWithLateCopy sends a request to the server, and a copy over a new connection after d. The original
// may wait behind a delayed request, and a copy that ran first would change the reply that the client gets.
func (s *session) forwardWithLateCopy(m *message, out parcel, d time.Duration) {
	m.answered = make(chan struct{})
	s.forward(m, out, nil)

	late := s.makeLate(out, d)
	s.proxy.work.Go(func() {
		select {
		case <-m.answered:
		case <-s.serverDone:
		}
		s.proxy.deliverLate(late)
	})
}

// makeLate returns the parcel delayed by d and marked for delivery even if its connection ends.
func (s *session) makeLate(out parcel, d time.Duration) parcel {
	s.proxy.kept.Add(1)
	if out.due.IsZero() {
		out.due = time.Now()
	}
	out.due = out.due.Add(d)
	out.late, out.setup = true, s.setup
	return out
}

// recordSetup saves a HELLO, AUTH or SELECT for replay, replacing an earlier request of the same
// name. It copies the slice, because late parcels may share the old slice.
func (s *session) recordSetup(q *request) {
	s.setup = slices.DeleteFunc(slices.Clone(s.setup), func(b *request) bool { return b.name == q.name })
	s.setup = append(s.setup, q)
}
