package check

import (
	"time"

	"github.com/quorumlock/redlock/chaos/internal/engine/humanize"
)

// A Margin says how close the deadlines of a run came to the expiry of their keys.
type Margin struct {
	Claims   int           // the number of deadlines that were compared
	Smallest time.Duration // the least time by which the keys outlast a deadline; negative if they do not
}

// Add adds the margin of one deadline.
func (m *Margin) Add(left time.Duration) {
	if m.Claims == 0 || left < m.Smallest {
		m.Smallest = left
	}
	m.Claims++
}

// String describes a margin that is not negative.
func (m Margin) String() string {
	return "the smallest margin in " + humanize.Plural(m.Claims, "claim") + " was " + humanize.Length(m.Smallest)
}
