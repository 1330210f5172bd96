package main

import "github.com/quorumlock/redlock/chaos/internal/engine/check"

// Bugs in the random token and the owner that make up the value of a lock's key.
var tokenMutants = []Mutant{
	{
		Name: "same-token", Breaks: "every attempt of a client has the same token",
		Edits: []Edit{
			{"token.New", "rand.Read(random[:])", "rand.Read(random[:0])"},
			{"token.New", "value := make(", "copy(random[:], hit(owner))\nvalue := make("},
		},
		Trials: simulated("calm", "random"), Killers: []string{check.CheckOverlap},
	},
	{
		Name: "owner-after-last-slash", Breaks: "an owner name that contains a slash is cut to the part after its last slash",
		Edits:  []Edit{{"token.Value.Owner", "digits+1", `hit(strings.LastIndex(string(v), "/"))+1`}},
		Trials: simulated("even"), Killers: []string{check.CheckSkip},
	},
}
