package main

const (
	maxNodes    = 5
	maxAttempts = 4
)

// A state is one state of the model: the nodes, the attempts, and the remaining fault budget. It
// contains no pointers, so it can be compared with == and hashed.
type state struct {
	nodes    [maxNodes]node
	attempts [maxAttempts]attempt
	left     budget
}

// A budget limits how many more times each kind of fault or interference may occur.
type budget struct {
	doubled uint8 // commands that a node executes a second time
	others  uint8 // numbers issued to other locks that share the counter
	forgets uint8 // data losses of a node

	restoreDue bool // RaiseFence must be called before the next attempt begins
}

// A node models a Redis server with the key of one lock and that lock's fencing counter.
type node struct {
	key       uint8 // 1 + the index of the key's attempt, or 0 for no key
	confirmed bool  // the holder has extended or repaired the key on this node
	counter   uint8
	given     [rounds][maxAttempts]uint8 // the numbers that the node issued, or 0

	// The remaining fields are bookkeeping, and stay zero in runs without data loss. For the
	// distinct property, age[a] is 1 plus the node's data losses since it issued a number that is,
	// or may become, the token of attempt a. For the order property, kept[a] holds the attempts
	// whose tokens the counter has been at or above ever since attempt a began.
	age  [maxAttempts]uint8
	kept [maxAttempts]set
}

// The two rounds of an attempt.
const (
	first  = iota // sets the key and issues a number
	second        // issues another number, or raises the counter
	rounds
)

// obsoleteToken replaces an issued number that can no longer affect the result.
const obsoleteToken = 0xff

// An attempt is one try of a client to acquire the lock.
type attempt struct {
	phase phase
	floor uint8 // the lower bound that the first round requests
	above uint8 // the lower bound that the second round requests
	fence uint8 // the granted fencing token, or 0
	after set   // the attempts whose tokens this attempt's token must exceed
}

type phase uint8

const (
	idle      phase = iota // no node has executed a command of the attempt
	asking                 // in the first round
	settling               // in the second round
	held                   // the lock is granted
	over                   // released or given up; its commands may still arrive
	restoring              // a call of RaiseFence is in progress, instead of an acquisition
)

// isOpen reports whether the attempt may still be granted the lock.
func (a attempt) isOpen() bool { return a.phase <= settling }

// A set is a bit set of attempt indexes.
type set uint8

func (s set) has(a int) bool { return s&(1<<a) != 0 }
func (s *set) add(a int)     { *s |= 1 << a }
func (s *set) drop(a int)    { *s &^= 1 << a }
