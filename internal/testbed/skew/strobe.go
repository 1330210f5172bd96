package skew

import (
	"fmt"
	"sync"
	"time"
)

// A strobe is a goroutine that moves a clock back and forth.
type strobe struct {
	quit  chan struct{}
	ended sync.WaitGroup
}

// Strobe alternately moves the clock by amplitude and back, once per period, in addition to any
// jumps and rate changes. The function stop ends the strobe and undoes its offset. Another call to
// Strobe, Reset or Close also ends it. Strobe panics if period is not positive.
func (c *Control) Strobe(amplitude, period time.Duration) (stop func()) {
	if period <= 0 {
		panic(fmt.Sprintf("skew: strobe with period %v", period))
	}
	s := &strobe{quit: make(chan struct{})}
	c.strobes.Lock()
	defer c.strobes.Unlock()
	c.endStrobeLocked()
	c.strobe = s
	s.ended.Go(func() { s.run(c, amplitude, period) })
	return func() {
		c.strobes.Lock()
		defer c.strobes.Unlock()
		if c.strobe == s {
			c.endStrobeLocked()
		}
	}
}

// endStrobeLocked stops the running strobe, if any. The caller must hold c.strobes.
func (c *Control) endStrobeLocked() {
	if s := c.strobe; s != nil {
		close(s.quit)
		s.ended.Wait()
		c.strobe = nil
	}
}

func (s *strobe) run(c *Control, amplitude, period time.Duration) {
	defer c.setStrobeOffset(0)
	ticker := time.NewTicker(period)
	defer ticker.Stop()
	for away := true; ; away = !away {
		select {
		case <-ticker.C:
		case <-s.quit:
			return
		}
		if away {
			c.setStrobeOffset(amplitude)
		} else {
			c.setStrobeOffset(0)
		}
	}
}

func (c *Control) setStrobeOffset(d time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if d != c.strobeOffset {
		c.strobeOffset = d
		c.storeLocked()
	}
}
