package redisnode

// keyOrder keeps the commands for one key in order across a NOSCRIPT retry.
//
// An EVALSHA may have to be repeated, so later calls for its key are held until it is
// answered. keyOrder maps the key of each EVALSHA in flight to those calls.
type keyOrder map[string][]call

// hold keeps c and returns true if c must not be written yet.
func (o keyOrder) hold(c *call) bool {
	held, blocked := o[c.r.Key]
	if !blocked {
		return false
	}
	if len(held) > 0 {
		// Send the previous held call with EVAL. As an EVALSHA, it would delay c by a round trip.
		held[len(held)-1].withSource = true
	}
	o[c.r.Key] = append(held, *c)
	return true
}

// sent records that c is in flight.
func (o keyOrder) sent(c *call) {
	if c.isEvalSHA() {
		o[c.r.Key] = nil
	}
}

// done records that c was answered or timed out, and returns the calls held for it.
func (o keyOrder) done(c *call) []call {
	if !c.isEvalSHA() {
		return nil
	}
	held := o[c.r.Key]
	delete(o, c.r.Key)
	return held
}

func (c *call) isEvalSHA() bool { return !c.withSource && isScript(c.r.Command) }
