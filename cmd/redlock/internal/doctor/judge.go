package doctor

import "slices"

// The levels of findings, most severe first.
const (
	fail    = "fail"    // two clients can hold one lock, or clients cannot use a node
	unknown = "unknown" // a check could not run, for a reason that the user can fix
	warn    = "warn"    // one more fault causes a failure, or the server hides a setting
	note    = "note"
)

var levels = []string{fail, unknown, warn, note}

// A finding is a problem that a check has detected.
type finding struct {
	ID         string   `json:"id"`
	Level      string   `json:"level"`
	Assumption string   `json:"assumption,omitempty"` // the violated assumption in docs/guarantees.md
	Nodes      []string `json:"nodes"`
	Text       string   `json:"text"`
	Fix        string   `json:"fix"`
	See        string   `json:"see"` // the section of docs/runbook.md

	Checks []string `json:"checks,omitempty"` // for IDs "unread" and "hidden": the incomplete checks
	Hidden []string `json:"hidden,omitempty"` // for ID "hidden": the facts that the server withholds

	command string // the command line that applies Fix, or ""
}

// A check turns facts into findings, using one of two functions: "each" is called per master, and
// "all" is called once. Both receive only the masters whose needed facts were read.
type check struct {
	id, assumption string
	see            string
	needs          []string // facts without which the check cannot run
	wants          []string // facts without which the check runs in part
	writes         bool     // the check needs a write, or another permission that a read-only user lacks
	sentinels      bool     // the check also applies to a Sentinel, whose other findings would bury the cause
	fix            string
	fixFor         func(*fleet) string // replaces fix if the advice depends on the nodes
	repairs        bool                // the fix is to run "redlock repair"
	only           func(*fleet) bool   // reports whether the check applies; nil means always
	each           func(*fleet, *master) (level, text string)
	all            func(*fleet, []*master) []finding
}

// enabled returns the checks to run.
func (f *fleet) enabled() []check {
	return slices.DeleteFunc(slices.Clone(checks), func(c check) bool { return f.skips(c) || c.only != nil && !c.only(f) })
}

func (f *fleet) skips(c check) bool { return f.readOnly && c.writes }

// skipped returns the ids of the checks that -read-only leaves out.
func (f *fleet) skipped() []string {
	ids := []string{}
	for _, c := range checks {
		if f.skips(c) {
			ids = append(ids, c.id)
		}
	}
	return ids
}

// judge runs the enabled checks and returns their findings, most severe first.
func judge(f *fleet) []finding {
	var found []finding
	for _, c := range f.enabled() {
		for _, x := range c.judge(f) {
			x.ID, x.Assumption, x.See = c.id, c.assumption, c.see
			if x.Fix == "" {
				x.Fix = c.advice(f)
			}
			if c.repairs {
				x.command = f.repair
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
	known := slices.DeleteFunc(f.answering(), func(m *master) bool { return len(m.missing(c.needs)) > 0 })
	if !c.sentinels {
		known = slices.DeleteFunc(known, (*master).isSentinel)
	}

	if c.all != nil {
		return c.all(f, known)
	}
	var found []finding
	for _, m := range known {
		if level, text := c.each(f, m); text != "" {
			found = addNode(found, finding{Level: level, Text: text}, m.name)
		}
	}
	return found
}

// advice returns the fix for the findings that have no fix of their own.
func (c *check) advice(f *fleet) string {
	if c.fixFor != nil {
		return c.fixFor(f)
	}
	return c.fix
}

// facts returns every fact that the check reads.
func (c *check) facts() []string { return slices.Concat(c.needs, c.wants) }

// missing returns the given facts that were not read from m.
func (m *master) missing(facts []string) []string {
	return slices.DeleteFunc(slices.Clone(facts), m.has)
}

func (m *master) has(fact string) bool {
	_, ok := m.facts[fact]
	return ok
}

// addNode reports x for a node, merging it with an identical finding for other nodes.
func addNode(found []finding, x finding, node string) []finding {
	i := slices.IndexFunc(found, func(y finding) bool { return y.Level == x.Level && y.Text == x.Text })
	if i < 0 {
		i, found = len(found), append(found, x)
	}
	found[i].Nodes = append(found[i].Nodes, node)
	return found
}
