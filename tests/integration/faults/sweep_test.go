package faults_test

import (
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"text/tabwriter"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/internal/testkit/race"
)

var (
	cellFlag = flag.String("sweep.cell", "", "plays only the cells whose coordinates begin so; * stands for any")
	allFlag  = flag.Bool("sweep.all", false, "plays every cell there is")
)

var operations = []*operation{acquire, extend, repair, release, rollback, keepAlive, connect}

// TestSweep checks the result and duration of each operation under each fault, in fake time.
func TestSweep(t *testing.T) {
	for _, c := range chosen(t) {
		t.Run(c.String(), func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				c.play(t, t, newEmbeddedFleet(t, c.n))
				time.Sleep(nodeTimeout + maxBackoff) // synctest reports any goroutine that outlives this sleep
			})
		})
	}
}

// chosen returns the cells that the flags select, and logs a summary of them.
func chosen(t *testing.T) []*cell {
	selected := slices.DeleteFunc(cells(), func(c *cell) bool {
		switch {
		case *cellFlag != "":
			return !c.matches(*cellFlag)
		case *allFlag:
			return false
		case testing.Short(), race.Enabled:
			return !c.basic()
		default:
			return !c.usual()
		}
	})
	require.NotEmpty(t, selected, "no cell matches %q", *cellFlag)
	if testing.Verbose() {
		t.Logf("%d cells\n%s", len(selected), table(selected))
	}
	return selected
}

// table formats the number of cells for each operation and fault.
func table(cells []*cell) string {
	counts := map[[2]string]int{}
	for _, c := range cells {
		counts[[2]string{c.op.name, c.fault.name}]++
	}
	var text strings.Builder
	w := tabwriter.NewWriter(&text, 0, 0, 2, ' ', tabwriter.AlignRight)
	for _, op := range operations {
		fmt.Fprintf(w, "\t%s", op.name)
	}
	fmt.Fprint(w, "\t\n")
	for i := range faults {
		fmt.Fprint(w, faults[i].name)
		for _, op := range operations {
			fmt.Fprintf(w, "\t%d", counts[[2]string{op.name, faults[i].name}])
		}
		fmt.Fprint(w, "\t\n")
	}
	_ = w.Flush()
	return text.String()
}
