package report

import (
	"fmt"
	"slices"
	"strings"

	"github.com/jedib0t/go-pretty/v6/table"

	"github.com/quorumlock/redlock/internal/quote"
)

// A sheet has a row for each case and client, and a column for each quantity.
type sheet struct {
	head []string
	rows [][]string
	keys int // number of leading columns that identify a row
}

// sheet arranges the samples. If spread is set, cells include the range of the rounds.
func (s *Section) sheet(spread bool) sheet {
	samples := s.withPredictions()
	var params, quantities []string
	for i := range samples {
		for _, p := range samples[i].Case {
			params = append(params, p.Name)
		}
		quantities = append(quantities, samples[i].Quantity)
	}
	params, quantities = distinct(params), distinct(quantities)
	columns := slices.Clone(params)
	clients := len(s.subjects()) > 0
	if clients {
		columns = append(columns, "client")
	}
	t := sheet{keys: len(columns)}
	for _, key := range append(columns, quantities...) {
		t.head = append(t.head, s.label(key))
	}
	rows := map[string][]string{}
	for i := range samples {
		m := &samples[i]
		key := fmt.Sprint(m.Subject, m.Case)
		if rows[key] == nil {
			row := make([]string, len(t.head))
			for j, name := range params {
				row[j] = s.label(m.Param(name))
			}
			if clients {
				row[len(params)] = m.Subject
			}
			rows[key], t.rows = row, append(t.rows, row)
		}
		rows[key][t.keys+slices.Index(quantities, m.Quantity)] = m.cell(spread)
	}
	return t
}

const predictedTotal = "predicted total"

// withPredictions returns the samples with an additional "predicted total" sample after each
// measured total, so that the table shows both side by side.
func (s *Section) withPredictions() []Sample {
	var samples []Sample
	for _, m := range s.Samples {
		samples = append(samples, m)
		if m.Quantity == "total" && m.Want != nil {
			m.Quantity, m.Rounds, m.Want = predictedTotal, []float64{m.Want.Value}, nil
			samples = append(samples, m)
		}
	}
	return samples
}

// cell returns the sample's median, followed by the prediction or target if it was not met.
func (s *Sample) cell(spread bool) string {
	c := s.value()
	if low, high := s.Spread(); spread && s.Unit.Format(low) != s.Unit.Format(high) {
		c += fmt.Sprintf(" (%s to %s)", s.Unit.Format(low), s.Unit.Format(high))
	}
	if !s.Met() {
		kind := "predicted"
		if s.Want.Target {
			kind = "target"
		}
		c += fmt.Sprintf(" [%s %s %s]", kind, s.Want.Relation, s.Unit.Format(s.Want.Value))
	}
	return c
}

// markdownEscaper keeps a cell from starting an HTML tag. "<=" cannot start one, so it stays readable.
var markdownEscaper = strings.NewReplacer("<=", "<=", "<", "&lt;")

func (t sheet) markdown() string {
	var titles table.Row
	for _, title := range t.head {
		titles = append(titles, markdownEscaper.Replace(title))
	}

	out := t.body(func(cell string) string { return markdownEscaper.Replace(quote.Clean(cell)) })
	out.AppendHeader(titles)
	return out.RenderMarkdown() + "\n"
}

// body returns a table of the rows, with each cell passed through format.
func (t sheet) body(format func(string) string) table.Writer {
	out := table.NewWriter()
	for _, cells := range t.rows {
		var row table.Row
		for _, cell := range cells {
			row = append(row, format(cell))
		}
		out.AppendRow(row)
	}
	return out
}
