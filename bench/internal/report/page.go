package report

import (
	"bytes"
	"fmt"
	"strings"

	"github.com/quorumlock/redlock/internal/tools/program"
)

// pageStart identifies a report, so it must stay the same in every release.
const pageStart = "# Benchmark report\n\nThis file is generated from the JSON files in "

var pageHead = pageStart + "`benchmarks/`. To rebuild it, run `" + program.Command("./bench") + " -render FOLDER`" + `.

- A cell shows the median of the rounds, with the minimum and maximum in parentheses if they differ. In per-node columns, the range is over the nodes.
- A **prediction** is a count that must hold on any machine. A wrong prediction fails the run.
- A **target** is a performance goal for an idle machine. A missed target does not fail the run.
- A **pair** is one acquisition and its release. **Raw sockets** is a baseline that sends the lock's commands without a client library.
- Compare figures only within a table. The clients and servers shared one machine, so absolute figures will differ on yours.

`

var titles = map[string]string{
	"client": "Client benchmarks",
	"peers":  "Comparison with other libraries",
}

func (r *Run) page(b *bytes.Buffer, name string, images []image) {
	fmt.Fprintf(b, "## %s\n\n", titles[name])
	for _, caveat := range r.Caveats() {
		fmt.Fprintf(b, "**%s**\n\n", caveat)
	}
	r.facts(b, name)
	list(b, "Wrong predictions", r.Failures())
	var clients []string
	for _, c := range r.Clients {
		clients = append(clients, fmt.Sprintf("**%s**: %s", c.Name, c.Value))
	}
	list(b, "Client configurations", clients)
	for i := range r.Sections {
		s := &r.Sections[i]
		if len(s.Samples) == 0 {
			continue
		}
		fmt.Fprintf(b, "### %s\n\n", s.Title)
		for _, im := range images {
			if im.section == s.Name {
				fmt.Fprintf(b, "![%s](%s/%s)\n\n", im.title, folderName, im.file)
			}
		}
		fmt.Fprintf(b, "%s\n\n%s\n", strings.Join(append([]string{s.About}, s.Notes...), " "), s.sheet(true).markdown())
	}
	if wins := r.wins(); len(wins.rows) > 0 {
		fmt.Fprintf(b, "### Where other libraries win\n\n%s\n\n%s\n", aboutWins, wins.markdown())
	}
	list(b, "Missed targets", r.Missed())
}

// list writes a heading and a bullet list, or nothing if there are no items.
func list(b *bytes.Buffer, heading string, items []string) {
	if len(items) > 0 {
		fmt.Fprintf(b, "### %s\n\n- %s\n\n", heading, strings.Join(items, "\n- "))
	}
}

// facts writes the run's environment and totals.
func (r *Run) facts(b *bytes.Buffer, name string) {
	t := sheet{head: []string{"", ""}}
	fact := func(what, value string) {
		if value != "" {
			t.rows = append(t.rows, []string{what, value})
		}
	}
	fact("command", "`"+r.Command+"`")
	fact("date", r.Date.Format("2006-01-02 15:04 UTC")+", took "+r.Took)
	for _, v := range r.Versions {
		fact(v.Name, v.Value)
	}
	m := r.Machine
	fact("machine", strings.Join([]string{m.Processor, fmt.Sprint(m.Cores, " cores"), m.Memory}, ", "))
	fact("system", m.System)
	fact("load average before the run", m.Load)
	fact("predictions", fmt.Sprintf("%d checked, %d wrong", r.Checked(), len(r.Failures())))
	fact("targets", fmt.Sprintf("%d checked, %d missed", r.Targets(), len(r.Missed())))
	fact("data", fmt.Sprintf("[JSON](%s/%s.json)", folderName, name))
	b.WriteString(t.markdown() + "\n")
}
