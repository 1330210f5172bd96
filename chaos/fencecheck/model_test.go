package main

import (
	"fmt"
	"math"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func silent(int, int) {}

func searched(t *testing.T, r Run) result {
	t.Helper()
	found, err := newSearch(&r).run(t.Context(), math.MaxInt, silent)
	require.NoError(t, err)
	return found
}

func TestTheAlgorithmHoldsInEveryOrderOfEvents(t *testing.T) {
	for _, r := range []Run{
		{Name: "any time", Setting: Setting{Nodes: 3, Attempts: 2, Clocks: apart, Doubled: 1}},
		{Name: "leased", Setting: threeLeased},
		{Name: "four nodes", Setting: Setting{Nodes: 4, Attempts: 2, Clocks: apart}},
		{Name: "five nodes", Setting: Setting{Nodes: 5, Attempts: 2}},
		{Name: "forgetful", Setting: Setting{Nodes: 3, Attempts: 2, Forgets: 2}},
		{Name: "renewed", Setting: threeRenewed, Regardless: true},
		{Name: "right clocks", Setting: Setting{Nodes: 3, Attempts: 2, Forgets: 3, Clocks: right}, Claims: order, Regardless: true},
	} {
		found := searched(t, r)
		require.Zero(t, found.broken, "%s: %s", r.Name, formatTrace(found.trace))
		require.True(t, found.exhaustive, r.Name)
	}
}

func TestEveryWeakerVariantHasAReplayableCounterexample(t *testing.T) {
	for _, g := range Catalog() {
		for _, r := range g.Runs {
			if !g.Refuted {
				continue
			}
			found := searched(t, r)
			require.NotZero(t, found.broken, r.Name)
			confirmed := slices.ContainsFunc(replay(&r, found.trace), func(w walk) bool {
				return w[len(w)-1].broken == found.broken && judge(&r, w) == found.broken
			})
			require.True(t, confirmed, "%s: %s", r.Name, formatTrace(found.trace))
		}
	}
}

// replay returns all walks that match the steps. There can be several, because a step records
// neither the client's clock nor which of two replies the client received.
func replay(r *Run, steps []step) []walk {
	x := expansion{Run: r}
	walks := []walk{{{state: r.start()}}}
	for _, s := range steps {
		var longer []walk
		for _, w := range walks {
			for _, e := range x.expand(&w[len(w)-1].state) {
				if e.step == s {
					longer = append(longer, append(slices.Clone(w), e))
				}
			}
		}
		walks = longer
	}
	return walks
}

func TestAShortestTraceIsReadable(t *testing.T) {
	found := searched(t, Run{Setting: threeLeased, Rules: Rules{Fence: greatest}})
	require.Equal(t, "n1:A=1  A aborts  n1:B=2  n2:B=1  B granted 2  B releases  n2:C=2  n3:C=1  C granted 2", formatTrace(found.trace))
}

// On random walks, the model's incremental bookkeeping must find the same violations as judge,
// which evaluates the properties directly.
func TestTheModelAgreesWithADirectCheckOfTheHistory(t *testing.T) {
	const walks, steps = 150, 60
	random := rand.New(rand.NewPCG(1, 2))
	seen := map[claims]int{}
	for _, g := range Catalog() {
		for _, r := range g.Runs {
			// Add an attempt, because the model drops the last grant unless it violates a property.
			r.Attempts = min(r.Attempts+1, maxAttempts)
			x := expansion{Run: &r}
			for range walks {
				w := walk{{state: r.start()}}
				for len(w) < steps && w[len(w)-1].broken == 0 {
					edges := x.expand(&w[len(w)-1].state)
					if len(edges) == 0 {
						break
					}
					next := edges[random.IntN(len(edges))]
					if i := slices.IndexFunc(edges, func(e edge) bool { return e.kind == grants }); i >= 0 && random.IntN(2) == 0 {
						next = edges[i]
					}
					w = append(w, next)
					last := w[len(w)-1]
					require.Equal(t, judge(&r, w), last.broken, "%s: %v", r.Name, w)
					seen[last.broken]++
				}
			}
		}
	}
	for _, c := range claimNames {
		broken := 0
		for found, count := range seen {
			if found&c.claim != 0 {
				broken += count
			}
		}
		require.Greater(t, broken, 20, c.name)
	}
}

func (w walk) String() string {
	steps := make([]step, 0, len(w))
	for _, e := range w[1:] {
		steps = append(steps, e.step)
	}
	return formatTrace(steps)
}

// The reference search stores whole states in one map, with their nodes sorted, and must find the
// same number of states.
func TestTheSearchMissesNoState(t *testing.T) {
	for _, r := range []Run{
		{Setting: Setting{Nodes: 3, Attempts: 2, Clocks: apart}},
		{Setting: Setting{Nodes: 3, Attempts: 2, Doubled: 1}},
		{Setting: Setting{Nodes: 4, Attempts: 2}},
		{Setting: Setting{Nodes: 3, Attempts: 2, Forgets: 1}},
		{Setting: Setting{Nodes: 3, Attempts: 2, Leased: true, Renewed: true, Others: 1}},
	} {
		x := expansion{Run: &r}
		known := map[state]bool{r.start(): true}
		for todo := []state{r.start()}; len(todo) > 0; todo = todo[1:] {
			for _, e := range x.expand(&todo[0]) {
				slices.SortFunc(e.state.nodes[:r.Nodes], func(a, b node) int { return strings.Compare(fmt.Sprint(a), fmt.Sprint(b)) })
				if !known[e.state] {
					known[e.state], todo = true, append(todo, e.state)
				}
			}
		}
		require.Equal(t, len(known), searched(t, r).states, r.Setting)
	}
}

func TestEveryRuleIsBrokenByAVariant(t *testing.T) {
	broken := map[string]bool{}
	for _, r := range weaker {
		rules := reflect.ValueOf(r.Rules)
		for i := range rules.NumField() {
			if !rules.Field(i).IsZero() {
				broken[rules.Type().Field(i).Name] = true
			}
		}
	}
	require.Len(t, broken, reflect.TypeFor[Rules]().NumField())
}
