package main

import (
	"fmt"
	"strings"
)

const legend = `Model check of the fencing token algorithm. Properties:
  order       a token is higher than those of all locks granted before its attempt started
  distinct    no two locks have the same token
  succession  a token is higher than those of all locks that have ended
  exclusion   there is at most one holder at a time

Notation (docs/guarantees.md defines the assumptions A2 and A5):
  n1:A=2       node 1 issues the number 2 to attempt A, in the first round or in a retry
  n1:A>=2      node 1 raises its counter to at least 2 for attempt A
  A granted 2  attempt A acquires the lock with token 2
  wipe         a node loses all its data
`

func formatTrace(steps []step) string {
	words := make([]string, len(steps))
	for i, s := range steps {
		words[i] = s.String()
	}
	return strings.Join(words, "  ")
}

func (s step) String() string {
	node, name := fmt.Sprintf("n%d", s.node+1), string(rune('A'+s.attempt))
	switch s.kind {
	case sets, numbers:
		return fmt.Sprintf("%s:%s=%d", node, name, s.number)
	case raises:
		return fmt.Sprintf("%s:%s>=%d", node, name, s.number)
	case settles:
		return fmt.Sprintf("%s retries with %d", name, s.number)
	case grants:
		return fmt.Sprintf("%s granted %d", name, s.number)
	case releases:
		return name + " releases"
	case givesUp:
		return name + " aborts"
	case extends:
		return fmt.Sprintf("%s:%s extended, counter %d", node, name, s.number)
	case heals:
		return fmt.Sprintf("%s:%s repaired, counter %d", node, name, s.number)
	case restores:
		return fmt.Sprintf("%s raises to %d", name, s.number)
	case restored:
		return fmt.Sprintf("%s raised to %d", name, s.number)
	case counts:
		return fmt.Sprintf("%s:other=%d", node, s.number)
	case forgets:
		return node + " wiped"
	}
	panic(fmt.Sprintf("step %d has no text", s.kind))
}
