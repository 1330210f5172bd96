package model

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/quorumlock/redlock/redlocktest"
)

// A modelLog records the operations, the feature counts and the first violation of one run.
type modelLog struct {
	start time.Time

	mu         sync.Mutex
	operations []modelLine    // up to the first violation; guarded by mu
	features   map[string]int // guarded by mu
	violation  string         // guarded by mu
	violatedAt time.Duration  // guarded by mu
}

// A modelLine describes one event.
type modelLine struct {
	at   time.Duration
	text string
}

func modelFormatLines(lines []modelLine) string {
	formatted := make([]string, len(lines))
	for i, line := range lines {
		formatted[i] = fmt.Sprintf("%12v  %s", line.at, line.text)
	}
	return strings.Join(formatted, "\n")
}

// now returns the simulated time since the start of the run.
func (l *modelLog) now() time.Duration { return time.Since(l.start) }

func (l *modelLog) printf(format string, args ...any) {
	line := modelLine{at: l.now(), text: fmt.Sprintf(format, args...)}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.violation == "" {
		l.operations = append(l.operations, line)
	}
}

// failf records a violation of the named check. Later violations are usually consequences
// of the first, and are dropped.
func (l *modelLog) failf(check, format string, args ...any) {
	text := fmt.Sprintf("check %q failed at %v: %s", check, l.now(), fmt.Sprintf(format, args...))
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.violation == "" {
		l.violation, l.violatedAt = text, l.now()
	}
}

// count records that a feature was exercised.
func (l *modelLog) count(feature string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.features[feature]++
}

// history returns the operations and the nodes' commands up to the violation, ordered by time.
// Within one instant, the commands come first.
func (l *modelLog) history(nodes []*redlocktest.Node) string {
	l.mu.Lock()
	defer l.mu.Unlock()
	lines := append(l.commandLines(nodes, l.violatedAt), l.operations...)
	slices.SortStableFunc(lines, func(a, b modelLine) int { return cmp.Compare(a.at, b.at) })
	return modelFormatLines(lines)
}

// report fails the test if there was a violation, and adds the feature counts to total.
func (l *modelLog) report(t *testing.T, s modelScenario, nodes []*redlocktest.Node, total map[string]int) {
	t.Helper()
	l.mu.Lock()
	for feature, n := range l.features {
		total[feature] += n
	}
	operations, violation := modelFormatLines(l.operations), l.violation
	l.mu.Unlock()

	t.Logf("checksum of the operations: %08x", crc32.ChecksumIEEE([]byte(operations)))
	if violation != "" {
		t.Errorf("operations, and indented commands with the nodes' answers:\n%s\nscenario: %+v\nseed %d: %s\nto replay the seed, see go doc ./tests/model",
			l.history(nodes), s, s.seed, violation)
	}
}
