package cluster

import (
	"fmt"
	"sync"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
	"github.com/quorumlock/redlock/clock"
)

// setClock injects a clock fault into a server. It records a Seen event only if the clock moved by
// more than half of the expected amount, because measurements are noisy.
func (c *proxied) setClock(s *plan.Step, node int) (end func(), err error) {
	server, own := c.servers[node-1], c.Plan.NodeRate(node)
	before, measured := c.measure(node)
	began, setBack := c.Log.Now(), func() {}
	switch s.Fault {
	case plan.ClockJump:
		err = server.jump(s.By)
	case plan.ClockRate:
		err = server.rate(s.Rate)
		setBack = func() { c.report(server.rate(own)) }
	case plan.ClockStrobe:
		setBack = c.strobe(server, s.By)
	}
	if err != nil {
		return nil, err
	}
	see := func() (moved bool) {
		want := s.By
		if s.Fault == plan.ClockRate {
			want = time.Duration((s.Rate - own) * float64(c.Log.Now()-began))
		}
		now, ok := c.measure(node)
		if moved = measured && ok && float64(now-before)/float64(want) > 0.5; moved {
			c.seen(history.Event{Node: node, Fault: s.Fault}, fmt.Sprintf("its clock moved by %v", now-before))
		}
		return moved
	}
	if s.Fault == plan.ClockJump {
		see()
		return setBack, nil
	}
	return func() {
		for tries := 0; !see() && s.Fault == plan.ClockStrobe && tries < 20; tries++ {
			time.Sleep(time.Millisecond) // the clock is ahead only half of the time
		}
		setBack()
		c.measure(node)
	}, nil
}

// measure records and returns the offset of the server's clock from real time.
func (c *proxied) measure(node int) (offset time.Duration, ok bool) {
	offset, err := c.servers[node-1].offset()
	if err == nil {
		c.Log.Add(history.Event{Kind: history.Offset, Node: node, Offset: offset})
	}
	return offset, err == nil
}

// strobe makes the clock jump ahead and back until end is called.
func (c *proxied) strobe(server server, by time.Duration) (end func()) {
	stop, ended := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(ended)
		ahead := time.Duration(0)
		ticker := time.NewTicker(7 * time.Millisecond)
		defer ticker.Stop()
		for {
			select {
			case <-ticker.C:
				step := by - 2*ahead // jump ahead, or back if already ahead
				if ahead != 0 {
					step = -by
				}
				c.report(server.jump(step))
				ahead += step
			case <-stop:
				c.report(server.jump(-ahead))
				return
			}
		}
	}()
	return func() { close(stop); <-ended }
}

// ClientClocks holds the clocks of a plan's clients, which clock faults can change.
type ClientClocks struct {
	log    *history.Recorder
	plan   *plan.Plan
	clocks []*clock.Skewed

	mu    sync.Mutex
	rates []float64 // guarded by mu
}

// bubbleOffset is added to the clients' wall clocks in a testing/synctest bubble. A bubble starts
// at the earliest time that the lock accepts as valid, and some clients' clocks must run behind.
const bubbleOffset = 20 * 365 * 24 * time.Hour

// NewClientClocks returns clocks that run at the plan's rates against base.
func NewClientClocks(s Setup, base clock.Clock) *ClientClocks {
	c := &ClientClocks{log: s.Log, plan: s.Plan}
	for i := range s.Plan.Clients {
		skewed, rate := clock.NewSkewed(base), s.Plan.ClientRate(i+1)
		skewed.SetRate(rate)
		skewed.StepWall(s.Plan.ClientWall(i + 1))
		if s.Simulated {
			skewed.StepWall(bubbleOffset)
		}
		c.clocks, c.rates = append(c.clocks, skewed), append(c.rates, rate)
	}
	return c
}

// Of returns the client's clock.
func (c *ClientClocks) Of(client int) *clock.Skewed { return c.clocks[client-1] }

// HasStrayed reports whether a change of a clock's rate took effect. The parameters are the
// measured change of the clock's offset, the elapsed time, the normal rate and the injected rate.
// Because measurements are noisy, more than half of the expected extra drift is enough.
func HasStrayed(by, passed time.Duration, own, rate float64) bool {
	return (float64(by)-(own-1)*float64(passed))/((rate-own)*float64(passed)) > 0.5
}

// Begin is [Cluster].Begin for faults of the clients' clocks.
func (c *ClientClocks) Begin(s *plan.Step, client int) (end func()) {
	skewed := c.Of(client)
	measure := func() (offset time.Duration) {
		offset = skewed.Offset()
		c.log.Add(history.Event{Kind: history.Offset, Client: client, Offset: offset})
		return offset
	}
	seen := func(by time.Duration) {
		c.log.Add(history.Event{Kind: history.Seen, Client: client, Fault: s.Fault, Text: fmt.Sprintf("its clock moved by %v", by)})
	}
	before := measure()
	if s.Fault == plan.ClientClockJump {
		skewed.Step(s.By)
		if by := measure() - before; float64(by)/float64(s.By) > 0.5 {
			seen(by)
		}
		return func() {}
	}
	own, began := c.Rate(client), c.log.Now()
	c.setRate(client, s.Rate)
	return func() {
		if by := measure() - before; HasStrayed(by, c.log.Now()-began, own, s.Rate) {
			seen(by)
		}
		c.setRate(client, c.plan.ClientRate(client)) // restore the plan's rate, because the previous rate may be that of an overlapping fault
	}
}

// Rate returns the rate of the client's clock against true time.
func (c *ClientClocks) Rate(client int) float64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.rates[client-1]
}

func (c *ClientClocks) setRate(client int, rate float64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.rates[client-1] = rate
	c.clocks[client-1].SetRate(rate)
}
