package report

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/humanize"
)

// A SoakRound is a line of rounds.jsonl: the figures of one round of a soak.
type SoakRound struct {
	Round   int         `json:"round"` // round number, from 1
	Seed    uint64      `json:"seed"`
	Seconds float64     `json:"seconds"`
	Verdict string      `json:"verdict"`
	Exit    int         `json:"exit"`
	Events  int         `json:"events"`
	Counts  Counts      `json:"counts"`
	Attacks []Attack    `json:"attacks,omitempty"`
	Own     history.Use `json:"own"`               // resource usage of the main process
	Clients history.Use `json:"clients,omitempty"` // maximum usage of the client processes, if any
}

// A Soak accumulates the rounds of a soak test, keeping only a few figures for each round. The zero
// value is ready to use.
type Soak struct {
	rounds  []SoakRound // without Attacks
	seconds float64
	counts  Counts
	attacks map[string]*Attack
}

// Add adds a round.
func (s *Soak) Add(r SoakRound) {
	if s.attacks == nil {
		s.attacks = map[string]*Attack{}
	}
	for _, a := range r.Attacks {
		sum := s.attacks[a.Fault]
		if sum == nil {
			sum = &Attack{Fault: a.Fault}
			s.attacks[a.Fault] = sum
		}
		sum.Struck += a.Struck
		sum.Seen += a.Seen
		sum.ActedMS += a.ActedMS
		sum.Grants += a.Grants
		sum.Recovered += a.Recovered
		sum.RecoveryMax = max(sum.RecoveryMax, a.RecoveryMax)
	}
	c, of := &s.counts, &r.Counts
	c.Acquisitions += of.Acquisitions
	c.Contended += of.Contended
	c.Grants += of.Grants
	c.Overlaps += of.Overlaps
	c.LostUpdates += of.LostUpdates
	c.StaleWrites += of.StaleWrites
	c.Notes += of.Notes
	c.Faults += of.Faults
	s.seconds += r.Seconds
	r.Attacks, r.Counts.Failed = nil, nil
	s.rounds = append(s.rounds, r)
}

// Overlaps returns the number of overlaps in all rounds.
func (s *Soak) Overlaps() int { return s.counts.Overlaps }

// WriteText writes the soak's tables: the faults, and resource use after the first, middle and last
// round.
func (s *Soak) WriteText(w io.Writer) error {
	var out bytes.Buffer // buffer the output, so that only the final write can fail
	t := humanize.NewTable("fault", ">verified/injected", ">duration", ">grants/s during", ">slowest recovery")
	for _, fault := range slices.Sorted(maps.Keys(s.attacks)) {
		a := s.attacks[fault]
		t.Add(fault, a.verified(), a.duration(), a.rate(), a.slowestRecovery())
	}
	if len(s.attacks) > 0 {
		_ = t.WriteText(&out)
		out.WriteString(faultLegend + "\n")
	}
	t = humanize.NewTable("idle after", ">heap", ">goroutines", ">client heap", ">client goroutines", ">events checked", ">grants")
	for _, i := range s.shown() {
		r := &s.rounds[i]
		client, goroutines := "-", "-"
		if r.Clients != (history.Use{}) {
			client, goroutines = megabytes(r.Clients.Heap), humanize.Thousands(r.Clients.Goroutines)
		}
		t.Add(fmt.Sprintf("round %d of %d", r.Round, len(s.rounds)), megabytes(r.Own.Heap), humanize.Thousands(r.Own.Goroutines),
			client, goroutines, humanize.Thousands(r.Events), humanize.Thousands(r.Counts.Grants))
	}
	_ = t.WriteText(&out)
	sum := Summary{Counts: s.counts}
	fmt.Fprintf(&out, "\n%s in %s:\n%s\n", humanize.Plural(len(s.rounds), "round"),
		humanize.Length(time.Duration(s.seconds*float64(time.Second))), humanize.Paragraph("", sum.found()))
	_, err := w.Write(out.Bytes())
	return err
}

// shown returns the indexes of the first, middle and last round.
func (s *Soak) shown() []int {
	last := len(s.rounds) - 1
	if last < 0 {
		return nil
	}
	return slices.Compact([]int{0, (last + 1) / 2, last})
}

func megabytes(bytes uint64) string { return fmt.Sprintf("%.1f MB", float64(bytes)/1e6) }

// AppendRound appends a line to the folder's rounds.jsonl, which round 1 creates anew.
func (f *Folder) AppendRound(r SoakRound) (err error) {
	if err := checkFolder(f.path); err != nil {
		return fmt.Errorf("report: %s: %w", f.path, err)
	}
	how := os.O_APPEND
	if r.Round == 1 {
		how = os.O_TRUNC
	}
	file, err := os.OpenFile(filepath.Join(f.path, RoundsFile), os.O_CREATE|os.O_WRONLY|how, 0o666)
	if err != nil {
		return fmt.Errorf("report: %w", err)
	}
	defer func() {
		if closing := file.Close(); err == nil {
			err = closing
		}
	}()
	data, err := json.Marshal(r)
	if err != nil {
		return fmt.Errorf("report: %w", err)
	}
	_, err = file.Write(append(data, '\n'))
	return err
}
