package report

import (
	"bytes"
	"fmt"
	"strconv"
	"strings"
)

// benchstatStart identifies a report's file for benchstat, so it must stay the same in every release.
const benchstatStart = "pkg: github.com/quorumlock/redlock/bench\n"

func number(v float64) string { return strconv.FormatFloat(v, 'g', -1, 64) }

// writeBenchstat writes the run in the format of "go test -bench", for benchstat. Each round of
// each case is one line.
func writeBenchstat(r *Run, b *bytes.Buffer) error {
	fmt.Fprintf(b, "%scpu: %s\n", benchstatStart, r.Machine.Processor)
	for _, section := range r.Sections {
		var order []string
		lines := map[string][]string{} // one line per round, by benchmark name
		for _, s := range section.Samples {
			name := s.benchmark(section.Name)
			if _, ok := lines[name]; !ok {
				order = append(order, name)
			}
			for i, v := range s.Rounds {
				if i == len(lines[name]) {
					lines[name] = append(lines[name], "")
				}
				lines[name][i] += "\t" + number(v) + " " + s.benchmarkUnit()
			}
		}
		for _, name := range order {
			for _, line := range lines[name] {
				fmt.Fprintf(b, "%s\t1%s\n", name, line)
			}
		}
	}
	return nil
}

// benchmark returns the benchmark name for the sample's section, case and client.
func (s *Sample) benchmark(section string) string {
	name := "Benchmark" + strings.ToUpper(section[:1]) + section[1:]
	for _, p := range s.Case {
		name += "/" + sanitize(p.Name) + "=" + sanitize(p.Value)
	}
	if s.Subject != "" {
		name += "/client=" + sanitize(s.Subject)
	}
	return name
}

// benchmarkUnit joins the quantity and its unit into a benchstat unit. The unit of a rate ends in
// "/s", which shows that higher is better.
func (s *Sample) benchmarkUnit() string {
	name := sanitize(strings.TrimSuffix(s.Quantity, "/s"))
	switch s.Unit {
	case Rate:
		return name + "/s"
	case Number:
		return name
	default:
		return name + "-" + sanitize(string(s.Unit))
	}
}

// sanitize replaces the characters that have a meaning in a benchmark name.
func sanitize(s string) string {
	return strings.Join(strings.FieldsFunc(strings.ReplaceAll(s, "%", "percent"), func(r rune) bool {
		return strings.ContainsRune(" /,=-()", r)
	}), "_")
}
