package clock

import (
	"container/list"
	"fmt"
	"math"
	"math/rand/v2"
	"sync"
	"time"
)

// Skewed is a [Clock] for tests and simulations that adds steps, a rate error and noise to a
// base clock. Unlike a correct clock, it can go backward. Create one with [NewSkewed].
//
// Timers follow the skewed time, excluding noise. A timer set for d fires when the clock has
// advanced by d, and never earlier: a forward step past its deadline fires it immediately, and a
// backward step delays it. Skewed adds no latency to that of the base clock's timers.
type Skewed struct {
	base Clock

	mu      sync.Mutex
	rate    float64       // guarded by mu
	baseAt  time.Duration // guarded by mu: base's reading when rate was set
	at      time.Duration // guarded by mu: this clock's reading at baseAt, plus later steps
	noise   noise         // guarded by mu
	wall    time.Duration // guarded by mu: offset from base's wall time
	pending list.List     // guarded by mu: the pending timers, as *skewedTimer
}

// NewSkewed returns a clock that initially agrees with base. If base is nil, it uses a new
// [System] clock. base may itself be a Skewed.
func NewSkewed(base Clock) *Skewed {
	if base == nil {
		base = System()
	}
	return &Skewed{base: base, rate: 1}
}

// Now returns the base clock's reading, adjusted by steps, rate and noise.
func (s *Skewed) Now() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	return add(s.readLocked(s.base.Now()), s.noise.next())
}

// Offset returns how far the clock is ahead of the base clock, excluding noise.
func (s *Skewed) Offset() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	base := s.base.Now()
	return add(s.readLocked(base), -base)
}

// Step moves the clock forward by d, or backward if d is negative.
func (s *Skewed) Step(d time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.at = add(s.at, d)
	s.rearmLocked(s.base.Now())
}

// Wall returns the base clock's wall time, adjusted by [Skewed.StepWall]. Step, SetRate and
// SetNoise do not affect it.
func (s *Skewed) Wall() time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	return WallOf(s.base).Add(s.wall)
}

// StepWall moves the wall time forward by d, or backward if d is negative. It does not affect
// Now or timers.
func (s *Skewed) StepWall(d time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.wall = add(s.wall, d)
}

// SetRate makes the clock run at r times the speed of the base clock from now on, without a
// jump. A rate of 1 is exact, and 1.01 is one percent fast. Readings are rounded down to the
// nanosecond, including at each rate change. SetRate panics unless r is finite and positive.
func (s *Skewed) SetRate(r float64) {
	if !(r > 0) || math.IsInf(r, 1) { // also rejects NaN
		panic(fmt.Sprintf("clock: rate %v, want finite and above 0", r))
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	base := s.base.Now()
	s.at, s.baseAt, s.rate = s.readLocked(base), base, r
	s.rearmLocked(base)
}

// SetNoise adds a pseudo-random error between -amplitude and +amplitude to each result of Now.
// An amplitude of zero disables noise. The error depends only on seed and on the number of
// readings since SetNoise, so runs are reproducible. Timers are not affected. SetNoise panics if
// amplitude is negative.
func (s *Skewed) SetNoise(amplitude time.Duration, seed uint64) {
	if amplitude < 0 {
		panic(fmt.Sprintf("clock: noise amplitude %v, want at least 0", amplitude))
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.noise = noise{amplitude: amplitude, seed: seed}
}

// AfterFunc runs f in its own goroutine once d has passed on this clock.
func (s *Skewed) AfterFunc(d time.Duration, f func()) Timer {
	t := &skewedTimer{clock: s, f: f}
	t.Reset(d)
	return t
}

// readLocked converts a base reading to this clock's reading. For a fixed rate the result is
// monotonic in base, which waitLocked relies on.
func (s *Skewed) readLocked(base time.Duration) time.Duration {
	return add(s.at, scale(add(base, -s.baseAt), s.rate))
}

// waitLocked returns how far the base clock must advance from base until this clock reaches due,
// or zero if it already has. It uses a binary search because dividing by the rate rounds down,
// which would fire the timer early, by hours at a tiny rate.
func (s *Skewed) waitLocked(base, due time.Duration) time.Duration {
	read := func(after time.Duration) time.Duration { return s.readLocked(add(base, after)) }
	low, high := time.Duration(0), time.Duration(math.MaxInt64)
	// Dividing by the rate gives an estimate that narrows the search from 63 steps to a few.
	if near := scale(add(due, -read(0)), 1/s.rate); near > window && near < high-window {
		if read(near-window) < due {
			low = near - window
		}
		if read(near+window) >= due {
			high = near + window
		}
	}
	for low < high {
		middle := low + (high-low)/2
		if read(middle) >= due {
			high = middle
		} else {
			low = middle + 1
		}
	}
	return low
}

// window bounds the rounding error of the estimate in waitLocked for typical durations.
const window = 8 * time.Nanosecond

// rearmLocked fires the timers that a clock change made due, and reschedules the others.
func (s *Skewed) rearmLocked(base time.Duration) {
	for e := s.pending.Front(); e != nil; {
		t := e.Value.(*skewedTimer)
		e = e.Next() // advance first, because dueLocked may remove t from the list
		if t.dueLocked(base) {
			go t.f()
		}
	}
}

// noise generates a sequence of pseudo-random errors. The zero value generates only zeros.
type noise struct {
	amplitude time.Duration
	seed      uint64
	number    uint64 // index of the next error
}

func (n *noise) next() time.Duration {
	if n.amplitude == 0 {
		return 0
	}
	source := rand.New(rand.NewPCG(n.seed, n.number))
	n.number++
	return time.Duration(source.Uint64N(2*uint64(n.amplitude)+1)) - n.amplitude
}

// scale returns d * rate, rounded down, saturating on overflow.
func scale(d time.Duration, rate float64) time.Duration {
	if rate == 1 {
		return d // exact even beyond the 53-bit precision of float64
	}
	switch product := math.Floor(float64(d) * rate); {
	case product >= math.MaxInt64:
		return math.MaxInt64
	case product <= math.MinInt64:
		return math.MinInt64
	default:
		return time.Duration(product)
	}
}

// add returns a + b, saturating on overflow.
func add(a, b time.Duration) time.Duration {
	switch sum := a + b; {
	case a > 0 && b > 0 && sum < 0:
		return math.MaxInt64
	case a < 0 && b < 0 && sum >= 0:
		return math.MinInt64
	default:
		return sum
	}
}
