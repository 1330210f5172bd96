package report

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/check"
	"github.com/quorumlock/redlock/chaos/internal/engine/humanize"
)

// shownFindings is how many findings are printed; the folder has more.
const shownFindings = 3

// faultLegend explains the columns of the fault tables.
const faultLegend = "(verified: observed to take effect; recovery: time from the end of a fault to the next grant)\n"

// WriteText writes a run's results for a terminal: tables of faults, throughput and clock offsets,
// the checks, the first findings, and the verdict.
func (s *Summary) WriteText(w io.Writer) error {
	var out bytes.Buffer // buffer the output, so that only the final write can fail
	if len(s.Attacks) > 0 {
		_ = s.attackTable().WriteText(&out)
		out.WriteString(faultLegend + "\n")
	}
	_ = s.phaseTable().WriteText(&out)
	if skewed := slices.DeleteFunc(slices.Clone(s.Clocks), Clock.isExact); len(skewed) > 0 {
		out.WriteByte('\n')
		_ = clockTable(skewed).WriteText(&out)
	}
	if s.Pace != "" {
		fmt.Fprintf(&out, "\n%s\n", humanize.Paragraph("", s.Pace))
	}
	s.writeChecks(&out)
	fmt.Fprintf(&out, "\n%s\n", humanize.Paragraph("", s.found()))
	for i := range s.Findings[:min(len(s.Findings), shownFindings)] {
		fmt.Fprintln(&out, humanize.Paragraph("  ", s.Findings[i].line()))
	}
	all := s.Counts.Overlaps + s.Counts.LostUpdates + s.Counts.StaleWrites + s.Counts.Notes
	if left := all - shownFindings; left > 0 {
		fmt.Fprintf(&out, "  and %s more\n", humanize.Thousands(left))
	}
	if s.Explanation != nil {
		fmt.Fprintln(&out, humanize.Paragraph("", "First violation: "+s.Explanation.Text))
	}
	if s.Replay != "" && (s.Exit != 0 || all > 0) {
		fmt.Fprintf(&out, "Replay: %s\n", s.Replay)
	}
	fmt.Fprintln(&out, s.VerdictLine())
	_, err := w.Write(out.Bytes())
	return err
}

// VerdictLine returns the plan, or the scenario and the lock, with the seed and the verdict's display
// name in one line.
func (s *Summary) VerdictLine() string {
	name := humanize.Clean(cmp.Or(s.Plan, "without a name"))
	line := fmt.Sprintf("Plan %s, seed %d", name, s.Seed)
	if s.Lock != "" {
		line = fmt.Sprintf("Scenario %s, lock %s, seed %d", name, humanize.Quoted(s.Lock), s.Seed)
	} else if s.Class != "" {
		line += " (" + history.Class(s.Class).Label() + ")"
	}
	return line + ": " + cmp.Or(check.Verdict(s.Verdict).Label(), "no verdict")
}

func (s *Summary) attackTable() *humanize.Table {
	t := humanize.NewTable("fault", "targets", ">verified/\ninjected", ">duration", ">grants/s\nbefore", ">\nduring", ">\nafter", ">slowest\nrecovery")
	for i := range s.Attacks {
		a := &s.Attacks[i]
		t.Add(a.Fault, a.Where, a.verified(), a.duration(), humanize.Digits(a.Before), a.rate(), humanize.Digits(a.After), a.slowestRecovery())
	}
	return t
}

func (a *Attack) verified() string {
	return humanize.Thousands(a.Seen) + "/" + humanize.Thousands(a.Struck)
}

func (a *Attack) duration() string {
	if a.ActedMS <= 0 {
		return "instant"
	}
	return humanize.Length(ofMillis(a.ActedMS))
}

// rate returns the grants per second while the fault was active.
func (a *Attack) rate() string {
	if a.ActedMS <= 0 {
		return "-"
	}
	return humanize.Digits(perSecond(a.Grants, ofMillis(a.ActedMS)))
}

func (a *Attack) slowestRecovery() string {
	if a.Recovered < a.Struck {
		return fmt.Sprintf("never (%d/%d)", a.Struck-a.Recovered, a.Struck)
	}
	return humanize.Length(ofMillis(a.RecoveryMax))
}

func (c Clock) isExact() bool { return max(-c.LowMS, c.HighMS) < 0.5 } // allows for measurement error

// clockTable shows the measured offsets of clocks from real time.
func clockTable(clocks []Clock) *humanize.Table {
	t := humanize.NewTable("skewed clock", ">samples", ">min offset", ">max offset", ">last offset")
	for i := range clocks {
		c := &clocks[i]
		t.Add(c.Of, humanize.Thousands(c.Measured), humanize.Signed(ofMillis(c.LowMS)), humanize.Signed(ofMillis(c.HighMS)), humanize.Signed(ofMillis(c.LastMS)))
	}
	return t
}

func (s *Summary) phaseTable() *humanize.Table {
	t := humanize.NewTable("period", ">duration", ">grants", ">grants/s", ">acquire p50", ">acquire p99")
	add := func(name string, p *Phase) {
		rate, middle, most := "-", "-", "-"
		if p.Seconds > 0 {
			rate = humanize.Digits(float64(p.Grants) / p.Seconds)
		}
		if p.Grants > 0 {
			middle, most = humanize.Length(ofMillis(p.P50)), humanize.Length(ofMillis(p.P99))
		}
		t.Add(name, humanize.Length(time.Duration(p.Seconds*float64(time.Second))), humanize.Thousands(p.Grants), rate, middle, most)
	}
	if len(s.Attacks) > 0 {
		add("before faults", &s.Before)
		add("during faults", &s.During)
		add("after faults", &s.After)
	}
	add("whole run", &s.All)
	return t
}

// found returns the counts in one line.
func (s *Summary) found() string {
	c := &s.Counts
	line := fmt.Sprintf("%s (%s contended), %s, %s", humanize.Plural(c.Acquisitions, "acquire call"), humanize.Thousands(c.Contended),
		humanize.Plural(c.Grants, "grant"), humanize.Plural(c.Overlaps, "overlap"))
	if s.Lock == "" || c.Writes > 0 { // an external command has no store
		line += ", " + humanize.Plural(c.LostUpdates, "lost update") + ", " + humanize.Plural(c.StaleWrites, "stale write")
	}
	if c.Notes > 0 {
		line += ", " + humanize.Plural(c.Notes, "other finding")
	}
	return line
}

// line returns a finding as one line.
func (f *Finding) line() string {
	kind := string(f.Kind)
	if f.Kind == Note {
		kind = "finding"
	}
	line := fmt.Sprintf("%s at %s", kind, humanize.Instant(ofMillis(f.FromMS)))
	if f.ToMS > f.FromMS {
		line += " for " + humanize.Length(ofMillis(f.ToMS-f.FromMS))
	}
	if f.Name != "" {
		line += " on lock " + humanize.Quoted(f.Name)
	}
	if len(f.Clients) > 0 {
		names := make([]string, len(f.Clients))
		for i, c := range f.Clients {
			names[i] = history.Owner(c)
		}
		line += ", " + humanize.Listed(names)
	}
	if f.Text != "" && f.Kind != Overlap { // an overlap's text would repeat the line
		line += ": " + humanize.Clean(f.Text)
	}
	return line
}

func ofMillis(ms float64) time.Duration { return time.Duration(ms * float64(time.Millisecond)) }
