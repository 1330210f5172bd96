package main

// What a state has room for.
const (
	maxNodes    = 5
	maxAttempts = 4
)

// A state is everything that matters at one instant: the nodes, the attempts, and how much may still go
// wrong. It has no pointers, so that == and a hash tell states apart.
type state struct {
	nodes    [maxNodes]node
	attempts [maxAttempts]attempt
	left     budget
}

// A budget says how often something may still happen.
type budget struct {
	doubled uint8 // commands that a node carries out once more
	others  uint8 // numbers that a node gives to other names of the same stripe
	forgets uint8 // nodes that lose their memory

	restoreDue bool // before the next attempt begins
}

// A node is a master, as far as one name and the counter of its stripe go.
type node struct {
	key       uint8 // the attempt whose key it has, counted from 1; 0: none
	confirmed bool  // the holder of the key has extended or healed it here
	counter   uint8
	given     [rounds][maxAttempts]uint8 // numbers that it gave, 0: none

	// What the theorems speak of. Zero in runs in which no node forgets.
	age  [maxAttempts]uint8 // of the number that may be, or is, the attempt's fence: 1 + how often the node has forgotten since
	kept [maxAttempts]set   // for each attempt the fences that the counter has been at or above since the attempt began
}

// The two rounds of an attempt.
const (
	first  = iota // the command that sets the key and gives a number
	second        // the command that gives another number, or raises the counter
	rounds
)

// obsoleteToken stands in for a number that can no longer decide anything.
const obsoleteToken = 0xff

// An attempt is a client's try to lock the name.
type attempt struct {
	phase phase
	floor uint8 // the least number that it asks for, in the first round
	above uint8 // in the second round
	fence uint8 // 0: none yet
	after set   // the attempts whose fence this one's must exceed, by Theorem 1
}

type phase uint8

const (
	idle      phase = iota // no command of it has been carried out
	asking                 // in the first round
	settling               // in the second round
	held                   // the lock is granted
	over                   // released or given up; its commands may still arrive
	restoring              // no attempt, but a call of RaiseFence
)

// isOpen reports whether the attempt may still be granted the lock.
func (a attempt) isOpen() bool { return a.phase <= settling }

// A set of attempts.
type set uint8

func (s set) has(a int) bool { return s&(1<<a) != 0 }
func (s *set) add(a int)     { *s |= 1 << a }
func (s *set) drop(a int)    { *s &^= 1 << a }
