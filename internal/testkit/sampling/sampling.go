// Package sampling keeps "go test ./..." quick. By default, a long search, such as a test over many
// seeds, runs only a fixed sample of its cases, and any other heavy test reduces its load or skips.
// Either of these commands runs all cases and full loads:
//
//	REDLOCK_FULL_SEARCH=1 go test ./...
//	go test ./tests/model -run TestModel
//
// The flag -run turns sampling off so that it can select any subtest, and so that the test that a
// mutant names has all its cases. Under the race detector, a search always runs its sample.
// .ci/run samples the searches too, but runs the full loads.
//
// Call the functions from a test. During package initialization, the flags are not yet parsed, and
// the test cache does not notice the variable.
package sampling

import (
	"flag"
	"os"
	"testing"

	"github.com/quorumlock/redlock/internal/testkit/race"
)

const stride = 5

// Enabled reports whether a search should run only its sample.
func Enabled() bool {
	wantsAll := os.Getenv("REDLOCK_FULL_SEARCH") != ""
	isSelected := flag.Lookup("test.run").Value.String() != ""
	return race.Enabled || !wantsAll && !isSelected
}

// Stride returns the factor by which a search reduces its seeds, rounds or steps. It is 1 for a
// full search.
func Stride() int {
	if Enabled() {
		return stride
	}
	return 1
}

// Quick reports whether this is a plain "go test", in which heavy tests reduce their load or skip.
// It is false in .ci/run and .ci/soak, under the race detector, and whenever searches run in full.
func Quick() bool {
	isCI := os.Getenv("REDLOCK_CI_RUN") != ""
	return Enabled() && !race.Enabled && !isCI
}

// Load returns full, or a fifth of it in a [Quick] run and under the race detector.
func Load(full int) int {
	if Quick() || race.Enabled {
		return full / stride
	}
	return full
}

// Size returns full, or reduced in a [Quick] run and with -short, which the race tests of .ci/run
// use.
func Size(full, reduced int) int {
	if isReduced() {
		return reduced
	}
	return full
}

// SkipIfReduced skips a long simulation whose load cannot be reduced, in a [Quick] run and with
// -short.
func SkipIfReduced(tb testing.TB) {
	tb.Helper()
	if isReduced() {
		tb.Skip("a long simulation; select it with -run, and without -short")
	}
}

// SkipIfQuick skips a heavy test in a [Quick] run. Unlike [SkipIfReduced], it lets the race tests of
// .ci/run include the test.
func SkipIfQuick(tb testing.TB) {
	tb.Helper()
	if Quick() {
		tb.Skip("a heavy test; select it with -run")
	}
}

func isReduced() bool { return Quick() || testing.Short() }
