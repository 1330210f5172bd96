package main

import (
	"context"
	"hash/maphash"
	"slices"
	"sync"
	"time"
)

type result struct {
	states     int
	depth      int  // the number of steps from the start to the deepest explored state
	exhaustive bool // every reachable state was explored
	broken     claims
	trace      []step // a shortest trace that violates the broken properties
	took       time.Duration
}

// A fingerprint is a hash that represents a state, to save memory. In a run with ten million
// states, the probability of any collision is about 0.000003.
type fingerprint uint64

// A search explores the states of a run breadth first, so the first counterexample that it finds is
// a shortest one. The search order, and therefore the trace, does not depend on the number of CPUs
// or on the hash seed.
type search struct {
	*Run
	seed  maphash.Seed
	found [shards]map[fingerprint]fingerprint // maps each visited state to its predecessor

	workers [parts]worker
	layer   [][]state // the states at the current depth, in blocks
	next    [][]state
	free    [][]state // empty blocks for reuse
}

const (
	shards = 16
	parts  = 16
	block  = 1 << 13 // states that are expanded before their successors are deduplicated
)

type worker struct {
	expansion
	reached []reached
}

// reached is a successor state, with its fingerprint and the fingerprint of its predecessor.
type reached struct {
	edge
	fingerprint, from fingerprint
	isNew             bool
}

func newSearch(r *Run) *search {
	start := r.start()
	s := &search{Run: r, seed: maphash.MakeSeed(), layer: [][]state{{start}}}
	for i := range s.found {
		s.found[i] = map[fingerprint]fingerprint{}
	}
	for i := range s.workers {
		s.workers[i].Run = r
	}
	first := s.fingerprint(&start)
	s.found[first%shards][first] = first
	return s
}

// fingerprint hashes a state. The nodes are interchangeable, so states that differ only in the
// order of their nodes have the same fingerprint.
func (s *search) fingerprint(at *state) fingerprint {
	sum := maphash.Comparable(s.seed, nonNodeState{at.attempts, at.left})
	for n := range s.Nodes {
		h := maphash.Comparable(s.seed, at.nodes[n])
		sum += h
	}
	return fingerprint(sum)
}

type nonNodeState struct {
	attempts [maxAttempts]attempt
	left     budget
}

// run searches until a property is violated, all states are explored, or limit states have been
// found. It calls progress after each block.
func (s *search) run(ctx context.Context, limit int, progress func(states, depth int)) (result, error) {
	started := time.Now()
	r := result{states: 1}
	for len(s.layer) > 0 {
		r.depth++
		for _, part := range s.layer {
			if err := ctx.Err(); err != nil {
				return r, err
			}
			found, broken := s.advance(part)
			r.states += found
			if broken != nil {
				r.broken, r.trace = broken.broken, append(s.path(broken.from), broken.step)
				r.took = time.Since(started)
				return r, nil
			}
			if r.states >= limit {
				r.took = time.Since(started)
				return r, nil
			}
			progress(r.states, r.depth)
			s.free = append(s.free, part[:0])
		}
		s.layer, s.next = s.next, s.layer[:0]
	}
	r.exhaustive, r.took = true, time.Since(started)
	return r, nil
}

func (s *search) add(at *state) {
	last := len(s.next) - 1
	if last < 0 || len(s.next[last]) == block {
		if len(s.free) == 0 {
			s.free = append(s.free, make([]state, 0, block))
		}
		s.next, s.free = append(s.next, s.free[len(s.free)-1]), s.free[:len(s.free)-1]
		last++
	}
	s.next[last] = append(s.next[last], *at)
}

// advance expands a block of states. It returns the number of new states, and the first step that
// violates a property, if any.
func (s *search) advance(part []state) (found int, broken *reached) {
	size := (len(part) + parts - 1) / parts
	each(parts, func(i int) {
		s.expand(&s.workers[i], part[min(i*size, len(part)):min((i+1)*size, len(part))])
	})
	each(shards, s.markNew)
	for i := range s.workers {
		for j := range s.workers[i].reached {
			switch to := &s.workers[i].reached[j]; {
			case to.broken != 0:
				return found, to
			case to.isNew:
				found++
				s.add(&to.state)
			}
		}
	}
	return found, nil
}

func (s *search) expand(w *worker, part []state) {
	w.reached = w.reached[:0]
	for i := range part {
		from := s.fingerprint(&part[i])
		for _, e := range w.expand(&part[i]) {
			w.reached = append(w.reached, reached{edge: e, from: from, fingerprint: s.fingerprint(&e.state)})
		}
	}
}

// markNew records the reached states that belong to the shard, and sets isNew on each state that
// had not been visited.
func (s *search) markNew(shard int) {
	known := s.found[shard]
	for i := range s.workers {
		for j := range s.workers[i].reached {
			to := &s.workers[i].reached[j]
			if to.fingerprint%shards != fingerprint(shard) || to.broken != 0 {
				continue
			}
			if _, ok := known[to.fingerprint]; !ok {
				known[to.fingerprint], to.isNew = to.from, true
			}
		}
	}
}

// each calls f for 0 to n-1, in parallel.
func each(n int, f func(i int)) {
	var wg sync.WaitGroup
	for i := range n {
		wg.Go(func() { f(i) })
	}
	wg.Wait()
}

// path returns steps from the start to the state.
func (s *search) path(to fingerprint) (steps []step) {
	fingerprints := []fingerprint{to}
	for {
		from := s.found[to%shards][to]
		if from == to {
			break
		}
		fingerprints, to = append(fingerprints, from), from
	}
	x := expansion{Run: s.Run}
	at := s.start()
	for _, want := range slices.Backward(fingerprints[:len(fingerprints)-1]) {
		for _, e := range x.expand(&at) {
			if s.fingerprint(&e.state) == want {
				steps, at = append(steps, e.step), e.state
				break
			}
		}
	}
	return steps
}
