package report_test

import (
	"encoding/json"
	"flag"
	"fmt"
	"image"
	"image/png"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/bench/internal/report"
)

var update = flag.Bool("update", false, "write the golden files anew")

// golden compares got with a file in testdata. With -update, it rewrites the file first.
func golden(t *testing.T, name string, got []byte) {
	t.Helper()
	file := filepath.Join("testdata", name)
	if *update {
		require.NoError(t, os.WriteFile(file, got, 0o666))
	}
	want, err := os.ReadFile(file)
	require.NoError(t, err)
	assert.Equal(t, string(want), string(got))
}

// aRun returns a run with predictions, targets, several units and several clients.
func aRun() *report.Run {
	n := func(v any) []report.Param { return []report.Param{report.P("N", v), report.P("what", "lock, alone")} }
	g := func(v any) []report.Param { return []report.Param{report.P("goroutines", v)} }
	return &report.Run{
		Command: "go run ./bench", Date: time.Date(2026, 11, 30, 12, 0, 0, 0, time.UTC), Took: "9m30s",
		Machine:  report.Machine{Processor: "A processor", Cores: 2, Memory: "24 GiB", System: "An OS", Load: "0.10"},
		Nodes:    "process",
		Versions: []report.Param{report.P("commit", "0123456789ab"), report.P("Go", "go1.26.0")},
		Sections: []report.Section{
			{Name: "commands", Title: "Commands", About: "What was counted.", Samples: []report.Sample{
				{Case: n(3), Quantity: "total", Rounds: []float64{6}, Want: report.Equals(6)},
				{Case: n(3), Quantity: "one node", Rounds: []float64{2, 2, 3}, Want: report.Equals(2)},
				{Case: n(5), Quantity: "total", Rounds: []float64{10}, Want: report.Max(10)},
			}},
			{Name: "throughput", Title: "Throughput | pairs", About: "What was timed.", Samples: []report.Sample{
				{Subject: "redlock", Case: g(1), Quantity: "pairs/s", Unit: report.Rate, Rounds: []float64{4000, 3900, 4100}},
				{Subject: "redlock", Case: g(1), Quantity: "p50", Unit: report.Time, Rounds: []float64{220, 210.5, 1230}},
				{Subject: "redlock", Case: g(128), Quantity: "pairs/s", Unit: report.Rate, Rounds: []float64{52000, 51000, 53000}},
				{Subject: "raw sockets", Case: g(1), Quantity: "pairs/s", Unit: report.Rate, Rounds: []float64{5000, 5000, 5000}},
				{Subject: "raw sockets", Case: g(128), Quantity: "pairs/s", Unit: report.Rate, Rounds: []float64{65000, 64000, 66000}},
				{Subject: "redlock", Case: g(128), Quantity: "pairs/s / raw sockets", Unit: report.Ratio, Rounds: []float64{0.8, 0.7, 0.9}, Want: report.Target(report.AtLeast, 0.85)},
			}},
			{Name: "faults", Title: "Faults", About: "What went wrong.", Samples: faults()},
		},
	}
}

func faults() []report.Sample {
	var samples []report.Sample
	for i, fault := range []string{"healthy", "one hung"} {
		params := []report.Param{report.P("fault", fault), report.P("goroutines", 16), report.P("step", "acquire")}
		for j, q := range []string{"p50", "p99"} {
			for k, client := range []string{"redlock", "redsync", "redsync, patient"} {
				samples = append(samples, report.Sample{
					Subject: client, Case: params, Quantity: q, Unit: report.Time,
					Rounds: []float64{float64(100 * (i + 1) * (10*j + 1) * (k + 1))},
				})
			}
		}
	}
	return samples
}

func TestRunIsWrittenAsMarkdownAndJSON(t *testing.T) {
	folder := t.TempDir()
	require.NoError(t, report.Write(folder, "client", aRun()))
	for _, name := range []string{"benchmarks.md", "benchmarks/client.json"} {
		got, err := os.ReadFile(filepath.Join(folder, name))
		require.NoError(t, err)
		golden(t, filepath.Base(name), got)
	}
}

func TestJSONHasOneSamplePerLineAndKeepsEveryValue(t *testing.T) {
	run := aRun()
	const likeJSON = "a\n\t\t\t\t{\n\t\t\t\t}, \"b\": <c>"
	run.Sections[0].Notes = []string{likeJSON}
	run.Sections[0].Samples[0].Subject = likeJSON
	run.Sections = append(run.Sections, report.Section{Name: "empty"})
	folder := t.TempDir()
	require.NoError(t, report.Write(folder, "client", run))
	text, err := os.ReadFile(filepath.Join(folder, "benchmarks", "client.json"))
	require.NoError(t, err)

	var loaded report.Run
	require.NoError(t, json.Unmarshal(text, &loaded))
	assert.Equal(t, run, &loaded)

	var want, got []report.Sample
	for _, section := range run.Sections {
		want = append(want, section.Samples...)
	}
	for line := range strings.Lines(string(text)) {
		if strings.Contains(line, `"quantity"`) {
			var sample report.Sample
			require.NoError(t, json.Unmarshal([]byte(strings.TrimRight(line, ",\n")), &sample), line)
			got = append(got, sample)
		}
	}
	assert.Equal(t, want, got)
}

func TestChartsAreNotCutOffAndStaleChartsAreRemoved(t *testing.T) {
	folder := t.TempDir()
	stale := filepath.Join(folder, "benchmarks", "client-gone.png")
	require.NoError(t, os.MkdirAll(filepath.Dir(stale), 0o777))
	require.NoError(t, os.WriteFile(stale, nil, 0o666))
	run := aRun()
	wide := run.Sections[1].Samples
	wide[2].Rounds = []float64{52e12}
	wide[4].Subject = "a client" + strings.Repeat(" of a long name", 4)
	require.NoError(t, report.Write(folder, "client", run))
	assert.NoFileExists(t, stale)
	files, err := filepath.Glob(filepath.Join(folder, "benchmarks", "client-*.png"))
	require.NoError(t, err)
	require.Len(t, files, 3)
	for _, file := range files {
		f, err := os.Open(file)
		require.NoError(t, err)
		chart, err := png.Decode(f)
		require.NoError(t, err, file)
		require.NoError(t, f.Close())
		assert.Greater(t, chart.Bounds().Dx(), 800, file)
		assert.Equal(t, chart.Bounds().Inset(20), inked(chart).Union(chart.Bounds().Inset(20)), "%s: something is painted at the edge", file)
	}
}

// inked returns the bounding box of the pixels that are not white.
func inked(chart image.Image) image.Rectangle {
	var ink image.Rectangle
	for y := range chart.Bounds().Dy() {
		for x := range chart.Bounds().Dx() {
			if r, g, b, _ := chart.At(x, y).RGBA(); r&g&b != 0xffff {
				ink = ink.Union(image.Rect(x, y, x+1, y+1))
			}
		}
	}
	return ink
}

func TestRenderRebuildsTheReportWithoutChangingTheData(t *testing.T) {
	folder := t.TempDir()
	require.Error(t, report.Render(folder), "there is nothing to render")
	require.NoError(t, report.Write(folder, "client", aRun()))
	files := func() map[string]string {
		all := map[string]string{}
		for _, name := range []string{"benchmarks.md", "benchmarks/client.json", "benchmarks/client-throughput.png"} {
			text, err := os.ReadFile(filepath.Join(folder, name))
			require.NoError(t, err)
			all[name] = string(text)
		}
		return all
	}
	written := files()
	require.NoError(t, os.Remove(filepath.Join(folder, "benchmarks.md")))
	require.NoError(t, os.Remove(filepath.Join(folder, "benchmarks", "client-throughput.png")))
	require.NoError(t, report.Render(folder))
	assert.Equal(t, written, files())
}

func TestPageShowsTheLatestRunOfEachName(t *testing.T) {
	folder := t.TempDir()
	page := func() string {
		text, err := os.ReadFile(filepath.Join(folder, "benchmarks.md"))
		require.NoError(t, err)
		return string(text)
	}
	peers := aRun()
	peers.Command = "cd bench/peers && go run ."
	require.NoError(t, report.Write(folder, "peers", peers))
	assert.NotContains(t, page(), "## Client benchmarks")
	require.NoError(t, report.Write(folder, "client", aRun()))
	assert.Contains(t, page(), "## Client benchmarks")
	assert.Contains(t, page(), "## Comparison with other libraries")
	assert.Contains(t, page(), "benchmarks/peers-throughput.png")
}

func TestReportStatesTheLimitsOfItsFigures(t *testing.T) {
	for want, change := range map[string]func(*report.Run){
		"timings are not reliable":      func(r *report.Run) { r.Quick = true },
		"only counts are meaningful":    func(r *report.Run) { r.Nodes = "embedded" },
		"Unfinished scenarios: outage.": func(r *report.Run) { r.Unfinished = []string{"outage"} },
	} {
		run := aRun()
		assert.Empty(t, run.Caveats())
		change(run)
		assert.Contains(t, pageOf(t, run), want)
	}
}

func pageOf(t *testing.T, run *report.Run) string {
	t.Helper()
	folder := t.TempDir()
	require.NoError(t, report.Write(folder, "client", run))
	text, err := os.ReadFile(report.Path(folder))
	require.NoError(t, err)
	return string(text)
}

func TestReportListsTheBestConfigurationOfEachLibraryThatWins(t *testing.T) {
	s := report.Section{Name: "overload", Title: "Overload"}
	for i, client := range []string{"slow", "redlock", "a", "a, tuned", "b", "raw sockets", "redlock, before"} {
		params := []report.Param{report.P("goroutines", 8)}
		s.Samples = append(s.Samples,
			report.Sample{Subject: client, Case: params, Quantity: "pairs/s", Unit: report.Rate, Rounds: []float64{float64(i)}},
			report.Sample{Subject: client, Case: params, Quantity: "peak MiB", Rounds: []float64{float64(i)}},
		)
	}
	_, wins, _ := strings.Cut(pageOf(t, &report.Run{Sections: []report.Section{s}}), "### Where other libraries win")
	_, rows, _ := strings.Cut(wins, "--- |\n")
	assert.Equal(t, `| Overload | 8 goroutines | pairs/s | 1 | a, tuned | 3 |
| Overload | 8 goroutines | pairs/s | 1 | b | 4 |
| Overload | 8 goroutines | peak MiB | 1 | slow | 0 |

`, rows)
}

func TestAPeerOnOneNodeIsComparedWithOurClientOnOneNode(t *testing.T) {
	rate := func(client string, v float64) report.Sample {
		return report.Sample{Subject: client, Quantity: "pairs/s", Unit: report.Rate, Rounds: []float64{v}}
	}
	s := report.Section{Name: "overload", Title: "Overload", Samples: []report.Sample{
		rate("redlock", 10), rate("quorum", 40),
		rate("redlock, one node", 30), rate("slower, one node", 20), rate("faster, one node, tuned", 50),
	}}

	_, wins, _ := strings.Cut(pageOf(t, &report.Run{Sections: []report.Section{s}}), "### Where other libraries win")
	_, rows, _ := strings.Cut(wins, "--- |\n")
	assert.Equal(t, `| Overload |  | pairs/s | 10 | quorum | 40 |
| Overload |  | pairs/s | 30, one node | faster, one node, tuned | 50 |

`, rows)
}

func TestALibraryThatServesALargerShareWins(t *testing.T) {
	s := report.Section{Name: "service", Title: "Service"}
	for i, client := range []string{"fewer", "redlock", "more"} {
		s.Samples = append(s.Samples, report.Sample{Subject: client, Quantity: "served", Unit: report.Percent, Rounds: []float64{float64(i)}})
	}

	_, wins, _ := strings.Cut(pageOf(t, &report.Run{Sections: []report.Section{s}}), "### Where other libraries win")
	assert.Contains(t, wins, "| more |")
	assert.NotContains(t, wins, "| fewer |")
}

func TestWideTableIsSplitAndKeepsEveryValue(t *testing.T) {
	s := report.Section{Name: "wide", Title: "Wide"}
	for i := range 30 {
		s.Samples = append(s.Samples, report.Sample{Subject: "redlock", Quantity: fmt.Sprint("a long column header ", i), Rounds: []float64{float64(100 + i)}})
	}
	var b strings.Builder
	require.NoError(t, s.Text(&b))
	var values []string
	for line := range strings.Lines(b.String()) {
		assert.LessOrEqual(t, len(line)-1, 100, line)
		if row, ok := strings.CutPrefix(line, "  redlock"); ok {
			values = append(values, strings.Fields(row)...)
		}
	}
	require.Len(t, values, 30)
	assert.Equal(t, "129", values[29])
}

func TestTerminalShowsMeasuredBesidePredicted(t *testing.T) {
	var b strings.Builder
	require.NoError(t, aRun().Sections[0].Text(&b))
	assert.Equal(t, `Commands
                      measured  predicted
  nodes  case            total      total           per node
  3      lock, alone         6          6  2 [predicted = 2]
  5      lock, alone        10         10

`, b.String())
}

func TestRunSeparatesWrongPredictionsFromMissedTargets(t *testing.T) {
	run := aRun()
	assert.Equal(t, 3, run.Checked())
	require.Len(t, run.Failures(), 1)
	assert.Equal(t, "Commands: 3 nodes, lock, alone, per node: 2 (2 to 3) [predicted = 2]", run.Failures()[0])
	require.Len(t, run.Missed(), 1)
	assert.Contains(t, run.Missed()[0], "0.800x")
}
