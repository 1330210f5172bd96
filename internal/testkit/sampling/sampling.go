// Package sampling keeps "go test ./..." quick: a long search, such as a test over many seeds, runs
// only a fixed sample of its cases by default. Either of these commands runs all cases:
//
//	REDLOCK_FULL_SEARCH=1 go test ./...
//	go test ./tests/model -run TestModel
//
// The flag -run turns sampling off so that it can select any subtest, and so that the test that a
// mutant names has all its cases. Under the race detector, a search always runs its sample.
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
		return 5
	}
	return 1
}

// Size returns full, or short if the tests run with -short, as the race tests of .ci/run do. Use it
// for a load that is cheap without the race detector but slow with it.
func Size(full, short int) int {
	if testing.Short() {
		return short
	}
	return full
}

// SkipIfShort skips a long simulation whose load cannot be reduced, if the tests run with -short.
func SkipIfShort(tb testing.TB) {
	tb.Helper()
	if testing.Short() {
		tb.Skip("a long simulation; run it without -short")
	}
}
