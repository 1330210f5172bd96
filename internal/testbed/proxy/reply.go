package proxy

// A slot is a request that is waiting for its reply.
type slot struct {
	*message
	rule *rule  // the command fault that applies to the reply, or nil
	raw  []byte // an injected reply, or nil if the server replies
}

// expect appends a slot to the queue of pending replies.
func (s *session) expect(next slot) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.slots = append(s.slots, next)
	s.sendInjectedLocked()
}

// sendInjectedLocked sends the injected replies that have reached the front of the queue.
func (s *session) sendInjectedLocked() {
	for len(s.slots) > 0 && s.slots[0].raw != nil {
		s.answerLocked(s.nextLocked(), nil)
	}
}

func (s *session) nextLocked() slot {
	next := s.slots[0]
	s.slots[0] = slot{}
	s.slots = s.slots[1:]
	return next
}

// reply handles one reply from the server.
func (s *session) reply(raw []byte) {
	if raw[0] == '>' { // a RESP3 push
		s.forwardUnsolicited(raw)
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.slots) == 0 { // no pending request, as after SUBSCRIBE
		s.forwardUnsolicitedLocked(raw)
		return
	}

	to := s.nextLocked()
	if to.answered != nil {
		close(to.answered)
	}
	s.answerLocked(to, raw)
	s.sendInjectedLocked()
	if s.draining && len(s.slots) == 0 {
		_ = s.upstream.Close()
	}
}

// forwardUnsolicited forwards server data that is not the reply to a request.
func (s *session) forwardUnsolicited(raw []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.forwardUnsolicitedLocked(raw)
}

func (s *session) forwardUnsolicitedLocked(raw []byte) {
	s.toClientLocked(&message{conn: s.number}, parcel{raw: raw})
}

// answerLocked forwards a reply to the client, applying the command fault of its request.
func (s *session) answerLocked(to slot, raw []byte) {
	switch {
	case s.dropReplies && to.rule != nil && to.rule.Kind != DropReply: // the reply is already lost
	case to.rule == nil:
		s.toClientLocked(to.message, parcel{raw: raw})
	case to.rule.Kind == ErrorReply:
		s.toClientLocked(to.message, parcel{raw: to.raw})
	case to.rule.Kind == Duplicate: // discard the reply to the duplicate
	case to.rule.Kind == DropReply:
		s.proxy.count(DropReply)
		s.lostTo(to.rule)
		s.dropReplies = true
	case to.rule.Kind == EOFAfterApply:
		s.proxy.count(EOFAfterApply)
		if part := min(to.rule.Size, len(raw)-1); part > 0 {
			s.toClientLocked(to.message, parcel{raw: raw[:part]})
		}
		s.closeLocked(to.message)
	case to.rule.Kind == Cut:
		s.proxy.count(Cut)
		s.toClientLocked(to.message, parcel{raw: raw})
		s.closeLocked(to.message)
	}
	switch {
	case to.rule != nil:
		to.report(raw, to.rule.Kind)
	case s.dropReplies:
		to.report(raw, DropReply)
	default:
		to.report(raw, "")
	}
}

// closeLocked closes the client's connection after the replies that are already queued.
func (s *session) closeLocked(m *message) {
	s.toClientLocked(&message{conn: m.conn, number: m.number, event: true}, parcel{operation: finish})
	s.dropReplies = true
}

// toClientLocked applies network faults to p and queues it for the client, unless it is dropped.
func (s *session) toClientLocked(m *message, p parcel) {
	if s.dropReplies {
		return
	}
	if p.effect = s.proxy.network(m, ToClient); p.lostTo != nil {
		s.lostTo(p.lostTo)
		s.dropReplies = true
		return
	}
	s.toClient.put(p)
}
