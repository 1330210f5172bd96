package main

import (
	"context"
	"hash/maphash"
	"slices"
	"sync"
	"time"
)

// A result is what a search found out.
type result struct {
	states     int
	depth      int  // steps from the start to the last states that were looked at
	exhaustive bool // there are no other states
	broken     claims
	trace      []step // the shortest that breaks them
	took       time.Duration
}

// A fingerprint stands for a state in little memory: two states of a run with ten million have the same one with
// a probability of about 0.000003.
type fingerprint uint64

// A search goes through the states of a run, breadth first, so that the first trace that breaks a claim is
// a shortest one. The order, and so the trace, does not depend on processors or hashes.
type search struct {
	*Run
	seed  maphash.Seed
	found [shards]map[fingerprint]fingerprint // every state, and the one that it was reached from

	workers [parts]worker
	layer   [][]state // those that are the same number of steps away, in blocks
	next    [][]state
	free    [][]state // blocks that may be filled again
}

const (
	shards = 16
	parts  = 16
	block  = 1 << 13 // number of states that are expanded before what they lead to is sorted out
)

// A worker expands a part of a block.
type worker struct {
	expansion
	reached []reached
}

// reached is a state that a step has led to.
type reached struct {
	edge
	fingerprint, from fingerprint
	isNew             bool
}

// newSearch prepares a search that has seen the start.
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

// fingerprint returns the same for states that differ only in the order of the nodes, which are alike.
func (s *search) fingerprint(at *state) fingerprint {
	sum := maphash.Comparable(s.seed, nonNodeState{at.attempts, at.left})
	for n := range s.Nodes {
		h := maphash.Comparable(s.seed, at.nodes[n])
		sum += h
	}
	return fingerprint(sum)
}

// nonNodeState is a state without the nodes.
type nonNodeState struct {
	attempts [maxAttempts]attempt
	left     budget
}

// run searches until a claim is broken, no state is left, or more than limit have been seen. It calls
// progress now and then.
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

// add puts a state into the next layer.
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

// advance expands a block. It returns how many states are new, and the first step that breaks a claim.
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

// expand fills what the worker has reached.
func (s *search) expand(w *worker, part []state) {
	w.reached = w.reached[:0]
	for i := range part {
		from := s.fingerprint(&part[i])
		for _, e := range w.expand(&part[i]) {
			w.reached = append(w.reached, reached{edge: e, from: from, fingerprint: s.fingerprint(&e.state)})
		}
	}
}

// markNew marks the states of a shard that are new.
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
