package doctor

import (
	"maps"
	"slices"
	"strings"

	"github.com/quorumlock/redlock/cmd/redlock/internal/display"
)

// Levels of findings, the gravest first.
const (
	fail    = "fail"    // two may hold one lock, or none can be had
	unknown = "unknown" // nobody looked: never as good as no finding
	warn    = "warn"    // it takes one more fault
	note    = "note"
)

var levels = []string{fail, unknown, warn, note}

// A finding is something that is not as it should be.
type finding struct {
	ID         string   `json:"id"`
	Level      string   `json:"level"`
	Assumption string   `json:"assumption,omitempty"` // of docs/guarantees.md
	Nodes      []string `json:"nodes"`
	Text       string   `json:"text"`
	Fix        string   `json:"fix"`
	See        string   `json:"see"` // the section of docs/runbook.md
}

// A check judges the facts that it needs of one master, or of all that have them.
type check struct {
	id, assumption string
	see            string
	needs          []string // facts
	fix            string
	each           func(*fleet, *master) (level, text string)
	all            func(*fleet, []*master) []finding
}

// judge returns the findings, the gravest first.
func judge(f *fleet) []finding {
	var found []finding
	for _, c := range checks {
		for _, x := range c.judge(f) {
			x.ID, x.Assumption, x.See = c.id, c.assumption, c.see
			if x.Fix == "" {
				x.Fix = c.fix
			}
			found = append(found, x)
		}
	}
	found = append(found, unchecked(f)...)
	slices.SortStableFunc(found, func(a, b finding) int {
		return slices.Index(levels, a.Level) - slices.Index(levels, b.Level)
	})
	return found
}

func (c *check) judge(f *fleet) []finding {
	known := slices.DeleteFunc(f.answering(), func(m *master) bool { return len(c.lacks(m)) > 0 })
	if c.all != nil {
		return c.all(f, known)
	}
	var found []finding
	for _, m := range known {
		level, text := c.each(f, m)
		if text == "" {
			continue
		}
		same := slices.IndexFunc(found, func(x finding) bool { return x.Level == level && x.Text == text })
		if same < 0 {
			same, found = len(found), append(found, finding{Level: level, Text: text})
		}
		found[same].Nodes = append(found[same].Nodes, m.name)
	}
	return found
}

// lacks returns the facts that were not read of m.
func (c *check) lacks(m *master) []string {
	return slices.DeleteFunc(slices.Clone(c.needs), func(fact string) bool {
		_, ok := m.facts[fact]
		return ok
	})
}

// unchecked returns a finding for each reason why checks were left out.
func unchecked(f *fleet) []finding {
	type gap struct{ nodes, checks []string }
	gaps := map[string]*gap{}
	for _, m := range f.answering() {
		for _, c := range checks {
			for _, fact := range c.lacks(m) {
				why, denied := m.whyUnread(fact)
				if !denied && m.refused != "" {
					continue // it refuses locks too, which is a finding of its own
				}
				if gaps[why] == nil {
					gaps[why] = &gap{}
				}
				gaps[why].nodes = append(gaps[why].nodes, m.name)
				gaps[why].checks = append(gaps[why].checks, c.id)
			}
		}
	}
	var found []finding
	for _, why := range slices.Sorted(maps.Keys(gaps)) {
		g := gaps[why]
		found = append(found, finding{
			ID: "unread", Level: unknown, Nodes: unique(g.nodes), See: "An ACL",
			Text: why + "; not checked: " + strings.Join(unique(g.checks), ", "),
			Fix:  "Grant the permission, or pass a user that has it with -doctor-user.",
		})
	}
	return found
}

// whyUnread says why a fact is unknown, and whether a right is missing.
func (m *master) whyUnread(fact string) (why string, denied bool) {
	gap, ok := m.unread[fact]
	if !ok {
		gap, ok = m.unread["info"]
	}
	switch {
	case !ok:
		return "the server does not report " + fact, false
	case isDenial(gap.err):
		return "the user lacks the permission " + gap.right, true
	default:
		return "a read failed (" + display.Text(gap.err.Error()) + ")", false
	}
}

func unique(s []string) []string {
	var once []string
	for _, x := range s {
		if !slices.Contains(once, x) {
			once = append(once, x)
		}
	}
	return once
}
