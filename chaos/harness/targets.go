package harness

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/quorumlock/redlock/chaos/internal/engine/strictyaml"
	"github.com/quorumlock/redlock/internal/testbed/seeded"
	"github.com/quorumlock/redlock/quorum"
)

// The words that [Fault.Nodes] and [Fault.Clients] accept instead of numbers.
var (
	nodeWords   = []string{"one", "minority", "majority", "all", "rolling"}
	clientWords = append([]string{"holder"}, nodeWords...)
)

// canonicalSelector returns a value of [Fault.Nodes] or [Fault.Clients] with words in lower case
// and ranges expanded. It leaves invalid items for [targets.choose] to report.
func canonicalSelector(selector string) string {
	var items []string
	for item := range strings.SplitSeq(selector, ",") {
		from, to := strictyaml.Range(strings.TrimSpace(item))
		first, _ := strconv.Atoi(from)
		last, _ := strconv.Atoi(to)
		if first < 1 || last < first || last > maxClients {
			items = append(items, strictyaml.Canonical(item, clientWords))
			continue
		}
		for i := first; i <= last; i++ {
			items = append(items, strconv.Itoa(i))
		}
	}
	return strings.Join(items, ",")
}

// checkSpelling returns an error if the selector resembles one of the words but is not among them.
func checkSpelling(path, selector string, words []string) error {
	if len(strictyaml.Nearest(selector, words)) == 0 {
		return nil
	}
	return strictyaml.OneOf(path, selector, words)
}

// targets chooses the nodes or clients for one repetition of a fault.
type targets struct {
	dice seeded.Dice
	turn int   // the number of earlier repetitions
	busy []int // nodes that already have a server fault
}

// choose returns the numbers, from 1 to n, that a value of [Fault.Nodes] selects.
func (t targets) choose(selector string, n int) (chosen []int, err error) {
	var free []int
	for i := 1; i <= n; i++ {
		if !slices.Contains(t.busy, i) {
			free = append(free, i)
		}
	}
	total := max(n, 1) // the faults are checked even if the scenario's count is invalid
	majority := quorum.Majority(total)
	counts := map[string]int{"one": 1, "minority": total - majority, "majority": majority, "all": n}
	if count, ok := counts[selector]; ok {
		return t.sample(free, count)
	}
	if selector == "rolling" {
		selector = strconv.Itoa(t.turn%n + 1)
	}
	for item := range strings.SplitSeq(selector, ",") {
		target, err := strconv.Atoi(strings.TrimSpace(item))
		if err != nil || target < 1 || target > n || slices.Contains(chosen, target) {
			return nil, fmt.Errorf("got %.40q, want distinct numbers from 1 to %d, or one, minority, majority, all or rolling", selector, n)
		}
		if !slices.Contains(free, target) {
			return nil, fmt.Errorf("node %d has another server fault at that time", target)
		}
		chosen = append(chosen, target)
	}
	return chosen, nil
}

// sample returns count of the candidates. Every subset is equally likely.
func (t targets) sample(candidates []int, count int) (chosen []int, err error) {
	switch {
	case count == 0:
		return nil, errors.New("a minority needs a total of at least three")
	case count > len(candidates):
		return nil, errors.New("too many nodes have another server fault at that time")
	}
	for i, candidate := range candidates {
		if t.dice.For(uint64(i)).Int(len(candidates)-i) < count-len(chosen) {
			chosen = append(chosen, candidate)
		}
	}
	return chosen, nil
}
