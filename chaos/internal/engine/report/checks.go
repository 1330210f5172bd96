package report

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"github.com/quorumlock/redlock/chaos/internal/engine/check"
	"github.com/quorumlock/redlock/chaos/internal/engine/humanize"
)

// statuses is the order in which reports list checks.
var statuses = []check.Status{check.Failed, check.Inconclusive, check.Passed, check.Skipped}

// writeChecks writes the few checks of a harness run as a table. For a plan, it writes the counts, and
// the failed and inconclusive checks in groups.
func (s *Summary) writeChecks(out *bytes.Buffer) {
	if len(s.Checks) == 0 {
		return
	}
	out.WriteByte('\n')
	if s.Lock != "" {
		t := humanize.NewTable("check", "result", "detail")
		for _, c := range s.Checks {
			t.Add(c.Name, string(c.Status), c.Detail)
		}
		_ = t.WriteText(out)
		return
	}
	fmt.Fprintf(out, "Checks: %s\n", checkCounts(s.Checks))
	var short []check.Outcome
	for _, c := range s.Checks {
		if c.Status == check.Failed || c.Status == check.Inconclusive {
			c.Detail, _, _ = strings.Cut(c.Detail, ": ") // the findings are printed below
			short = append(short, c)
		}
	}
	for _, g := range grouped(short) {
		fmt.Fprintln(out, humanize.Paragraph("  ", humanize.Clean(fmt.Sprintf("%s (%s): %s", g.Status, g.Detail, g.Name))))
	}
}

// checkCounts returns a text such as "1 failed, 12 passed, 20 skipped".
func checkCounts(checks []check.Outcome) string {
	var parts []string
	for _, status := range statuses {
		if n := len(slices.DeleteFunc(slices.Clone(checks), func(c check.Outcome) bool { return c.Status != status })); n > 0 {
			parts = append(parts, fmt.Sprintf("%d %s", n, status))
		}
	}
	return strings.Join(parts, ", ")
}

// grouped sorts the checks by status, and joins the names of those with the same status and detail.
func grouped(checks []check.Outcome) (groups []check.Outcome) {
	for _, c := range checks {
		if i := slices.IndexFunc(groups, func(g check.Outcome) bool { return g.Status == c.Status && g.Detail == c.Detail }); i >= 0 {
			groups[i].Name += ", " + c.Name
		} else {
			groups = append(groups, c)
		}
	}
	slices.SortStableFunc(groups, func(a, b check.Outcome) int {
		return slices.Index(statuses, a.Status) - slices.Index(statuses, b.Status)
	})
	return groups
}
