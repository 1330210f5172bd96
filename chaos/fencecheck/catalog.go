package main

var (
	threeAttempts = Setting{Nodes: 3, Attempts: 3}
	threeLeased   = Setting{Nodes: 3, Attempts: 3, Leased: true}
	threeRenewed  = Setting{Nodes: 3, Attempts: 3, Leased: true, Renewed: true, Forgets: 2, When: withinSlack}
	twoAttempts   = Setting{Nodes: 3, Attempts: 2}
	threeRestored = Setting{Nodes: 3, Attempts: 3, Restored: true, Forgets: 3, When: betweenAttempts}
	oneForgets    = Setting{Nodes: 3, Attempts: 2, Forgets: 1}
)

// A Group is a set of runs with the same expected result, printed under one title.
type Group struct {
	Title   string
	Refuted bool // if true, every run must find a counterexample; if false, no run may
	Runs    []Run
}

// Catalog returns all runs.
func Catalog() []Group {
	return []Group{
		{"The algorithm (no counterexample expected):", false, algorithm},
		{"Deliberately weakened variants (counterexamples expected):", true, weaker},
		{"The algorithm with an assumption deliberately broken (counterexamples expected):", true, beyond},
	}
}

var algorithm = []Run{
	{Name: "any-time", Setting: threeAttempts, Shows: "keys may expire at any time: tokens do not depend on mutual exclusion"},
	{Name: "any-time-apart", Setting: Setting{Nodes: 3, Attempts: 3, Clocks: apart}, Shows: "any-time with skewed clocks"},
	{Name: "any-time-doubled", Setting: Setting{Nodes: 3, Attempts: 3, Doubled: 1}, Shows: "any-time with a duplicated command"},
	{Name: "leased", Setting: Setting{Nodes: 3, Attempts: 3, Leased: true, Clocks: apart}, Shows: "all four properties, when no key expires early"},
	{Name: "leased-doubled", Setting: Setting{Nodes: 3, Attempts: 3, Leased: true, Doubled: 1}, Shows: "a duplicated command"},
	{Name: "leased-stripe", Setting: Setting{Nodes: 3, Attempts: 3, Leased: true, Others: 2}, Shows: "other locks share the fencing counter"},
	{Name: "leased-four", Setting: Setting{Nodes: 3, Attempts: 4, Leased: true}, Shows: "four attempts"},
	{Name: "leased-five-nodes", Setting: Setting{Nodes: 5, Attempts: 3, Leased: true}, Shows: "five nodes"},
	{Name: "doubled", Setting: Setting{Nodes: 3, Attempts: 2, Clocks: apart, Doubled: 2}, Shows: "two duplicated commands"},
	{Name: "stripe", Setting: Setting{Nodes: 3, Attempts: 2, Clocks: apart, Others: 3}, Shows: "other locks share the fencing counter"},
	{Name: "even", Setting: Setting{Nodes: 4, Attempts: 2, Clocks: apart}, Shows: "four nodes with a quorum of three"},
	{Name: "five-nodes", Setting: Setting{Nodes: 5, Attempts: 2, Clocks: apart}, Shows: "five nodes"},
	{Name: "five-forget", Setting: Setting{Nodes: 5, Attempts: 2, Forgets: 2}, Shows: "two of five nodes lose their data: correct whenever A5 holds"},
	{Name: "forget", Setting: Setting{Nodes: 3, Attempts: 3, Forgets: 1}, Shows: "one of three nodes loses its data: correct whenever A5 holds"},
	{Name: "forget-twice", Setting: Setting{Nodes: 3, Attempts: 3, Forgets: 2}, Full: true, Shows: "forget with a second data loss"},
	{Name: "forget-between", Setting: Setting{Nodes: 3, Attempts: 3, Forgets: 1, When: betweenAttempts}, Regardless: true, Shows: "a data loss within A5, between attempts: always correct"},
	{Name: "slack", Setting: threeRenewed, Regardless: true, Shows: "extensions and repairs raise counters, so data loss within A2 is safe"},
	{Name: "spread", Setting: Setting{Nodes: 3, Attempts: 3, Leased: true, Clocks: apart, Forgets: 1, When: withinKeys, Spread: true}, Regardless: true, Claims: order, Shows: "not-extended, after the token has reached all nodes: always correct"},
	{Name: "clocks", Setting: Setting{Nodes: 3, Attempts: 2, Forgets: 4, Clocks: right}, Regardless: true, Claims: order, Shows: "all counters are lost, and correct clocks preserve the order"},
	{Name: "clocks-three", Setting: Setting{Nodes: 3, Attempts: 3, Forgets: 3, Clocks: right}, Regardless: true, Claims: order, Full: true, Shows: "clocks with three attempts"},
	{Name: "raise-fence", Setting: threeRestored, Regardless: true, Claims: order, Shows: "all counters are lost, and RaiseFence restores the order"},
}

var weaker = []Run{
	{Name: "W1-greatest", Setting: threeLeased, Rules: Rules{Fence: greatest}, Shows: "the token is the highest counter in a quorum"},
	{Name: "W2-greatest-clocks", Setting: Setting{Nodes: 3, Attempts: 3, Leased: true, Clocks: apart}, Rules: Rules{Fence: greatest}, Shows: "W1 with clocks as lower bounds"},
	{Name: "W3-raised", Setting: twoAttempts, Rules: Rules{Fence: raised, AnyKey: true}, Shows: "the token is the highest counter, written back to a quorum"},
	{Name: "W3-raised-leased", Setting: threeLeased, Rules: Rules{Fence: raised, AnyKey: true}, Shows: "W3 when no key expires early"},
	{Name: "W4-raised-own", Setting: twoAttempts, Rules: Rules{Fence: raised}, Shows: "W3, writing back only to nodes that still have the key"},
	{Name: "W5-raised-above", Setting: Setting{Nodes: 3, Attempts: 2, Doubled: 1}, Rules: Rules{Fence: raised, Above: true}, Shows: "W4, counting only nodes that issued no higher number"},
	{Name: "W6-no-increment", Setting: twoAttempts, Rules: Rules{Repeats: true}, Shows: "max(counter, floor) without + 1"},
	{Name: "W7-half", Setting: Setting{Nodes: 4, Attempts: 2}, Rules: Rules{Quorum: 2}, Shows: "half of the nodes as a quorum"},
	{Name: "W8-any-key", Setting: threeLeased, Rules: Rules{AnyKey: true}, Shows: "the second round does not check the lock key"},
	{Name: "W9-expiry", Setting: oneForgets, Rules: Rules{Expires: true}, Regardless: true, Shows: "counters expire, and clocks do not advance"},
	{Name: "W11-heal-only", Setting: threeRenewed, Rules: Rules{HealOnly: true}, Regardless: true, Shows: "a repair does not raise the counter"},
	{Name: "extend-only", Setting: threeRenewed, Rules: Rules{ExtendOnly: true}, Regardless: true, Shows: "an extension does not raise the counter"},
	{Name: "raise-less", Setting: threeRestored, Regardless: true, Rules: Rules{RaiseLess: true}, Claims: order, Shows: "RaiseFence waits for one node fewer than a quorum"},
	{Name: "agree-less", Setting: Setting{Nodes: 5, Attempts: 2}, Rules: Rules{Agree: 2}, Shows: "one node fewer than a quorum agrees on the token"},
}

var beyond = []Run{
	{Name: "W10-forget", Setting: oneForgets, Regardless: true, Claims: order, Shows: "more nodes lose their data than A5 allows: tokens can decrease"},
	{Name: "W12-forget-distinct", Setting: oneForgets, Regardless: true, Claims: distinct, Shows: "a node loses its data between two grants: tokens can repeat"},
	{Name: "not-extended", Setting: Setting{Nodes: 3, Attempts: 3, Leased: true, Clocks: apart, Forgets: 1, When: withinKeys}, Regardless: true, Claims: order, Shows: "a data loss within A2, before the other nodes have the token"},
	{Name: "two-holders", Setting: twoAttempts, Claims: exclusion, Shows: "keys expire early: two holders, with valid tokens (see any-time)"},
	{Name: "late-grant", Setting: twoAttempts, Claims: succession, Shows: "keys expire early: an older attempt is granted after a newer one"},
}
