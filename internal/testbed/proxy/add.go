package proxy

import "slices"

// Add activates the fault, also on open connections, and returns an idempotent function that
// removes it. Removal releases the messages that Hold has held, but delayed messages stay delayed
// and lost messages stay lost. Add panics with the error of [Fault.Validate].
func (p *Proxy) Add(f Fault) (remove func()) {
	if err := f.Validate(); err != nil {
		panic(err)
	}
	f.Commands = slices.Clone(f.Commands)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.added++
	r := &rule{
		Fault:   f,
		seed:    p.seed.For(p.added),
		removed: make(chan struct{}),
		tallies: map[uint64]*tally{},
	}
	p.setLocked(append(slices.Clone(*p.rules.Load()), r))
	return func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.removeLocked(func(other *rule) bool { return other == r })
	}
}

// Heal removes every fault.
func (p *Proxy) Heal() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.removeLocked(func(*rule) bool { return true })
}

func (p *Proxy) removeLocked(which func(*rule) bool) {
	var left []*rule
	for _, r := range *p.rules.Load() {
		if which(r) {
			close(r.removed)
		} else {
			left = append(left, r)
		}
	}
	p.setLocked(left)
}

// setLocked installs the rules, and closes or reopens the port depending on whether one is Refuse.
func (p *Proxy) setLocked(rules []*rule) {
	p.rules.Store(&rules)
	refuses := slices.ContainsFunc(rules, func(r *rule) bool { return r.Kind == Refuse })
	switch {
	case !refuses:
		p.openLocked()
	case p.open:
		p.shutLocked()
		p.count(Refuse)
	}
}
