package doctor

import (
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/quorumlock/redlock/cmd/redlock/internal/display"
	"github.com/quorumlock/redlock/internal/redis/redisnode"
)

func printText(w io.Writer, f *fleet, found []finding) error {
	var b strings.Builder
	for _, x := range found {
		fmt.Fprintf(&b, "%-7s %-2s %s", strings.ToUpper(x.Level), x.Assumption, x.ID)
		separator := "  "
		for _, name := range x.Nodes {
			b.WriteString(separator + display.Text(name))
			separator = ", "
		}
		fmt.Fprintf(&b, ": %s.\n           %s See %q in docs/runbook.md.\n", strings.TrimSuffix(x.Text, "."), x.Fix, x.See)
		if x.command != "" {
			fmt.Fprintf(&b, "           %s\n", x.command)
		}
	}
	if f.readOnly {
		fmt.Fprintf(&b, "checks skipped by -read-only: %s\n", strings.Join(f.skipped(), ", "))
	}
	fmt.Fprintf(&b, "%d of %d nodes reachable", f.reachable(), f.size())
	if f.youngNodes() > 0 {
		fmt.Fprintf(&b, "; %d not voting yet", f.youngNodes())
	}
	impaired := f.count((*master).cannotVote)
	if spare := f.size() - impaired - f.quorum(); spare >= 0 {
		fmt.Fprintf(&b, "; further node failures tolerated: %d", spare)
	}
	fmt.Fprintf(&b, "; fingerprint %s (must match on every client)\n", f.fingerprint())
	_, err := io.WriteString(w, b.String())
	return err
}

// fingerprint returns a digest of the prefix and the nodes. Clients that share locks must have the
// same fingerprint (assumption A0 in docs/guarantees.md).
func (f *fleet) fingerprint() string {
	var locations []string
	for _, m := range perNode(f.masters) {
		locations = append(locations, m.nodeName())
	}
	return redisnode.Fingerprint(f.prefix, locations)
}

// A document is the output of -json.
type document struct {
	Version     int       `json:"v"`
	Fingerprint string    `json:"fingerprint"`
	Quorum      int       `json:"quorum"`
	Nodes       []node    `json:"nodes"`
	Findings    []finding `json:"findings"`
	ReadOnly    bool      `json:"read_only"`
	Skipped     []string  `json:"skipped"` // ids of the checks that -read-only left out
}

type node struct {
	Name  string            `json:"node"`
	Error string            `json:"error,omitempty"`
	P50   float64           `json:"write_p50_ms"`
	P99   float64           `json:"write_p99_ms"`
	Facts map[string]string `json:"facts"`

	VotesAt *time.Time `json:"votes_at,omitempty"` // set while the restart guard keeps the node from voting
}

func printJSON(w io.Writer, f *fleet, found []finding) error {
	d := document{Version: 1, Fingerprint: f.fingerprint(), Quorum: f.quorum(), Findings: append([]finding{}, found...)}
	d.ReadOnly, d.Skipped = f.readOnly, f.skipped()
	for _, m := range f.masters {
		n := node{Name: m.name, Error: m.down, P50: ms(m.percentile(0.5)), P99: ms(m.percentile(0.99)), Facts: m.used()}
		if !m.votesAt.IsZero() {
			n.VotesAt = &m.votesAt
		}
		d.Nodes = append(d.Nodes, n)
	}
	return json.NewEncoder(w).Encode(d)
}

func ms(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }

// used returns the facts that checks need, and the version.
func (m *master) used() map[string]string {
	facts := map[string]string{"redis_version": m.facts["redis_version"]}
	for _, c := range checks {
		for _, fact := range c.facts() {
			if value, ok := m.facts[fact]; ok && value != collected {
				facts[fact] = value
			}
		}
	}
	return facts
}
