//go:build go1.25

package model

import (
	"fmt"
	"hash/crc32"
	"strings"
	"sync"
	"testing"
	"time"
)

// A modelLog records the operations, the feature counts and the first violation of one run.
type modelLog struct {
	start time.Time

	mu        sync.Mutex
	lines     []string       // the operations up to the first violation; guarded by mu
	features  map[string]int // guarded by mu
	violation string         // guarded by mu
}

// now returns the simulated time since the start of the run.
func (l *modelLog) now() time.Duration { return time.Since(l.start) }

func (l *modelLog) printf(format string, args ...any) {
	line := fmt.Sprintf("%12v  %s", l.now(), fmt.Sprintf(format, args...))
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.violation == "" {
		l.lines = append(l.lines, line)
	}
}

// failf records a violation of the named check. Later violations are usually consequences
// of the first, and are dropped.
func (l *modelLog) failf(check, format string, args ...any) {
	text := fmt.Sprintf("check %q failed at %v: %s", check, l.now(), fmt.Sprintf(format, args...))
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.violation == "" {
		l.violation = text
	}
}

// count records that a feature was exercised.
func (l *modelLog) count(feature string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.features[feature]++
}

// report fails the test if there was a violation, and adds the feature counts to total.
func (l *modelLog) report(t *testing.T, s modelScenario, total map[string]int) {
	t.Helper()
	l.mu.Lock()
	defer l.mu.Unlock()
	for feature, n := range l.features {
		total[feature] += n
	}
	operations := strings.Join(l.lines, "\n")
	t.Logf("checksum of the operations: %08x", crc32.ChecksumIEEE([]byte(operations)))
	if l.violation != "" {
		t.Errorf("operations:\n%s\nscenario: %+v\nseed %d: %s\nto replay the seed, see go doc ./tests/model",
			operations, s, s.seed, l.violation)
	}
}
