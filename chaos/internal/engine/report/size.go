package report

import (
	"math"
	"slices"
	"strings"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/humanize"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
)

// A Size covers the parameters of all injections of one kind of fault. A field is zero if the fault has no
// such parameter.
type Size struct {
	Times   int      `json:"times,omitempty"`   // the injections, counting those on several targets at once as one
	Targets Range    `json:"targets,omitzero"`  // nodes hit at once, or clients for a fault of clients
	Holder  bool     `json:"holder,omitempty"`  // every injection waited for a held lock
	For     Range    `json:"for_ms,omitzero"`   // the measured duration of one injection
	By      Range    `json:"by_ms,omitzero"`    // the clock step, delay, idle time or age of the snapshot
	Rate    Range    `json:"rate,omitzero"`     // the clock's rate relative to true time
	Replies []string `json:"replies,omitempty"` // the codes of the errors that a node replied with
}

// sizeOf returns the size of the episodes of one kind of fault.
func sizeOf(episodes []history.Episode) Size {
	sizes := make([]Size, len(episodes))
	times := 0.0
	for i := range episodes {
		e := &episodes[i]
		times += 1 / float64(max(e.Size.Targets, 1)) // each target has its own episode

		sizes[i] = Size{
			Targets: rangeOf(float64(e.Size.Targets)), Holder: e.Size.Holder,
			By: rangeOf(millis(e.Size.By)), Rate: rangeOf(e.Size.Rate),
		}
		if fault, _ := plan.Find(e.Fault); !fault.Instant {
			sizes[i].For = rangeOf(millis(e.Length()))
		}
		if code, _, _ := strings.Cut(e.Size.Reply, " "); code != "" {
			sizes[i].Replies = []string{code}
		}
	}

	size := covering(sizes)
	size.Times = max(1, int(math.Round(times)))
	return size
}

// covering returns the size that covers all the given sizes.
func covering(sizes []Size) Size {
	all := Size{Holder: true}
	for i := range sizes {
		s := &sizes[i]
		all.Times += s.Times
		all.Targets = all.Targets.union(s.Targets)
		all.Holder = all.Holder && s.Holder
		all.For = all.For.union(s.For)
		all.By = all.By.union(s.By)
		all.Rate = all.Rate.union(s.Rate)
		all.Replies = distinct(slices.Concat(all.Replies, s.Replies))
	}
	return all
}

// describe returns a text such as "3 nodes, at rate 1.01, for 5 s, 2 times".
func (s *Size) describe(fault string) string {
	var parts []string
	add := func(r Range, preposition string, value func(float64) string) {
		if r != (Range{}) {
			parts = append(parts, preposition+" "+r.format(value))
		}
	}

	if s.Targets != (Range{}) {
		parts = append(parts, s.describeTargets(fault))
	}
	if len(s.Replies) > 0 {
		parts = append(parts, humanize.Shortened(strings.Join(s.Replies, " or "), 60))
	}
	add(s.By, "by", length)
	add(s.Rate, "at rate", number)
	add(s.For, "for", length)
	if s.Times > 1 {
		parts = append(parts, humanize.Plural(s.Times, "time"))
	}
	return strings.Join(parts, ", ")
}

func (s *Size) describeTargets(fault string) string {
	kind, _ := plan.Find(fault)
	noun := " node"
	if kind.On.OfClients() {
		noun = " client"
	}
	if s.Targets.Max > 1 {
		noun += "s"
	}

	text := s.Targets.format(number) + noun
	if s.Holder {
		text += " during a hold"
	}
	return text
}
