package catalog

import (
	"time"

	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
)

func shorter(_ uint64, nodes int) plan.Plan {
	p := base("shorter", nodes)
	p.About = "holders extend locks by a TTL shorter than the remaining validity"
	p.Expect = "one holder at a time; the extension shortens neither the lock nor its keys"
	p.TTLs = []time.Duration{300 * time.Millisecond, 2 * time.Second}
	p.Traffic.Hold, p.Traffic.Think = plan.Span{Min: 500 * time.Millisecond, Max: 1500 * time.Millisecond}, plan.Span{Min: 0, Max: 20 * time.Millisecond}
	p.Traffic.Extend, p.Traffic.KeepAlive = 0.9, 0
	p.Floors.Faults = 0
	return p
}
