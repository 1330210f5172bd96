package report

import (
	"bytes"
	"fmt"
	"strconv"
	"strings"
)

func number(v float64) string { return strconv.FormatFloat(v, 'g', -1, 64) }

// writeBenchstat writes the run as `go test -bench` would, a line for each round
// of each case, for golang.org/x/perf/cmd/benchstat.
func writeBenchstat(r *Run, b *bytes.Buffer) error {
	fmt.Fprintf(b, "pkg: github.com/quorumlock/redlock/bench\ncpu: %s\n", r.Machine.Processor)
	for _, section := range r.Sections {
		var order []string
		lines := map[string][]string{} // by name: a line for each round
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

// benchmark returns the name of the sample's case.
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

// benchmarkUnit returns quantity and unit as one word. For a rate it ends in
// "/s", so that more is better.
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

// sanitize makes one word that benchstat takes for a part of a name.
func sanitize(s string) string {
	return strings.Join(strings.FieldsFunc(strings.ReplaceAll(s, "%", "percent"), func(r rune) bool {
		return strings.ContainsRune(" /,=-()", r)
	}), "_")
}
