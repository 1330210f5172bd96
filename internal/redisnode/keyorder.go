package redisnode

// keyOrder keeps the commands for one key in order across a NOSCRIPT retry.
//
// An EVALSHA may have to be repeated, so later commands for its key are held until
// it is answered. While a key has scripts in flight, further scripts use EVAL, which
// cannot fail with NOSCRIPT, so the commands after them need not wait.
type keyOrder map[string]keyState

type keyState struct {
	scripts int    // in flight
	blocked bool   // the only script in flight is an EVALSHA
	held    []call // waiting for that EVALSHA
}

// hold keeps c and returns true if c must not be written yet. Otherwise it may set
// c.withSource.
func (o keyOrder) hold(c *call) bool {
	state, busy := o[c.r.Key]
	c.withSource = c.withSource || busy
	if state.blocked {
		state.held = append(state.held, *c)
		o[c.r.Key] = state
	}
	return state.blocked
}

// sent records that c is in flight.
func (o keyOrder) sent(c *call) {
	switch {
	case !isScript(c.r.Command):
	case c.withSource:
		o[c.r.Key] = keyState{scripts: o[c.r.Key].scripts + 1}
	default:
		o[c.r.Key] = keyState{scripts: 1, blocked: true}
	}
}

// done records that c was answered or timed out, and returns the calls held for it.
func (o keyOrder) done(c *call) []call {
	if !isScript(c.r.Command) {
		return nil
	}
	state := o[c.r.Key]
	if state.scripts > 1 {
		o[c.r.Key] = keyState{scripts: state.scripts - 1}
	} else {
		delete(o, c.r.Key)
	}
	return state.held
}
