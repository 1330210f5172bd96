package main

import "github.com/quorumlock/redlock/chaos/check"

// notCompared makes a script's reply 2 mean 1, and the mutant reached.
var notCompared = Edit{
	"internal/redisnode/answer.go", "case n == 1:", "case n == 1, n == 2 && scriptOf(c) != opPass && hit(true):",
}

// What nodes do: the scripts, which run on miniredis, and the simulated node, which imitates them.
var scriptMutants = []Mutant{
	{
		Name: "delete-without-comparing", Breaks: "a release deletes whatever key is there",
		Edits: []Edit{
			{
				"internal/redisnode/lua/release.lua", "if found == ARGV[1] then\n",
				"if found and found ~= ARGV[1] then\n	redis.call('DEL', KEYS[1])\n	return 2\nend\nif found == ARGV[1] then\n",
			},
			notCompared,
			{"internal/redisnode/lua/pass.lua", "return string.sub(found, 1, 256)", "redis.call('DEL', KEYS[1])\n	return 4"},
			{"answerOfInteger", "case n == 3", "case n == 4 && hit(true):\n	return node.Answer{Vote: node.VoteYes}\ncase n == 3"},
		},
		Trials: onWire("calm"), Killers: []string{check.CheckOverlap},
	},
	{
		Name: "extension-creates", Breaks: "an extension sets a key that is not there, also after the release",
		Edits: []Edit{{
			"redlocktest/node.go", "case maySet(c, found.value, ok):", "case maySet(c, found.value, ok) || c.Op == node.OpExtend && !ok && hit(true):",
		}},
		Trials: simulated("orphans", "late-sets"), Killers: []string{check.CheckHygiene},
	},
}
