package mutants

// keyMutants delete, overwrite or shorten a holder's key, or leave a key where none may be.
var keyMutants = []mutant{
	{
		name: "same-token",
		bug:  "all attempts of one owner have the same token",
		edits: []edit{{
			file: "internal/lock/token/token.go",
			old:  "rand.Read(random[:])",
			new:  "copy(random[:], owner)",
		}, {
			file: "internal/lock/token/token.go",
			old:  `"crypto/rand"`,
			new:  "",
		}},
		trial: trial{"internal/lock/token", "TestNewValuesHaveARandomTokenAndAnOwner"},
	},
	{
		name: "release-deletes-any-key",
		bug:  "a release does not compare the token",
		edits: []edit{{
			file: "internal/redis/redisnode/lua/release.lua",
			old:  "if found == ARGV[1] then",
			new:  "if found then",
		}},
		trial: trial{"internal/redis/redisnode", "TestNoOperationChangesAnotherOwnersKey"},
	},
	{
		name: "pass-takes-any-key",
		bug:  "a release that wakes the next waiter does not compare the token",
		edits: []edit{{
			file: "internal/redis/redisnode/lua/pass.lua",
			old:  "return string.sub(found, 1, 256)",
			new:  "",
		}},
		trial: trial{"internal/redis/redisnode", "TestNoOperationChangesAnotherOwnersKey"},
	},
	{
		name: "swap-takes-any-key",
		bug:  "a swap replaces another client's key",
		edits: []edit{{
			file: "internal/redis/redisnode/lua/swap.lua",
			old:  "if found and found ~= ARGV[3] then\n\treturn string.sub(found, 1, 256)\nend\n",
			new:  "",
		}},
		trial: trial{"internal/redis/redisnode", "TestNoOperationChangesAnotherOwnersKey"},
	},
	{
		name: "extension-shortens-the-key",
		bug:  "a short extension lowers the key's TTL, but not the lock's validity",
		edits: []edit{{
			file: "internal/redis/redisnode/lua/extend.lua",
			old:  "redis.call('PTTL', KEYS[1]) < tonumber(ARGV[2])",
			new:  "redis.call('PTTL', KEYS[1]) ~= tonumber(ARGV[2])",
		}},
		trial: trial{"internal/redis/redisnode", "TestNodeConforms"},
	},
	{
		name: "late-swap-shortens-the-key",
		bug:  "a delayed swap lowers the TTL of a key that was extended meanwhile",
		edits: []edit{{
			file: "internal/redis/redisnode/lua/swap.lua",
			old:  "if found ~= ARGV[1] or redis.call('PTTL', KEYS[1]) < tonumber(ARGV[2]) then\n\tredis.call('SET', KEYS[1], ARGV[1], 'PX', ARGV[2])\nend",
			new:  "redis.call('SET', KEYS[1], ARGV[1], 'PX', ARGV[2])",
		}},
		trial: trial{"internal/redis/redisnode", "TestQueueDoesNotShortenItsOwnKey"},
	},
	{
		name: "late-poll-shortens-the-key",
		bug:  "a duplicate queue command gives a held key the TTL of a grant",
		edits: []edit{{
			file: "internal/redis/redisnode/lua/queue.lua",
			old:  "if not found or redis.call('PTTL', KEYS[1]) < tonumber(ARGV[2]) then",
			new:  "if not found or found == ARGV[1] then",
		}},
		trial: trial{"internal/redis/redisnode", "TestQueueDoesNotShortenItsOwnKey"},
	},
	{
		name: "extension-creates-the-key",
		bug:  "an extension sets a missing key, which hides the loss from the holder",
		edits: []edit{{
			file: "internal/redis/redisnode/lua/extend.lua",
			old:  "local found = redis.call('GET', KEYS[1])",
			new:  "redis.call('SET', KEYS[1], ARGV[1], 'NX', 'PX', ARGV[2])\nlocal found = redis.call('GET', KEYS[1])",
		}},
		trial: trial{"internal/redis/redisnode", "TestNodeConforms"},
	},
	{
		name: "resume-creates-the-key",
		bug:  "Resume sets its key on nodes that lack the ticket's key",
		edits: []edit{{
			file: "internal/lock/lockkey/transfer.go",
			old:  "string(old.Value()), true",
			new:  "string(old.Value()), false",
		}},
		trial: trial{"tests", "TestResumeNeverCreatesAKey"},
	},
	{
		name: "inherited-grant-becomes-the-lock",
		bug:  "a lock's keys have the TTL of an earlier caller that has given up",
		edits: []edit{{
			file: "internal/lock/retry/queue.go",
			old:  "l.key = l.key.PassGrant(&l.spec)",
			new:  "",
		}},
		trial: trial{"tests", "TestAnInheritedPlaceLeadsToTheCallersOwnLock"},
	},
	{
		name: "cleanup-within-the-stop-margin",
		bug:  "the keys of a lost lock are deleted while its holder may still be stopping",
		edits: []edit{{
			file: "lock.go",
			old:  "AfterFunc(l.lease.Remaining(l.now()), func() {",
			new:  "AfterFunc(0, func() {",
		}},
		trial: trial{"tests", "TestKeysOfALostLockAreCleanedUp"},
	},
	{
		name: "shutdown-releases-a-running-job",
		bug:  "Shutdown releases a lock while the function of Do is still running",
		edits: []edit{{
			file: "client.go",
			old:  "if !l.opts.ReleaseOnShutdown || !l.delivered {",
			new:  "if !l.opts.ReleaseOnShutdown {",
		}},
		trial: trial{"tests", "TestShutdownWaitsForARunAlsoWithReleaseOnShutdown"},
	},

	// A leftover key gives nobody the lock. But the next holder can neither set nor repair that node, and if
	// its quorum is bare, one empty restart admits a second holder.
	{
		name: "rollback-only-where-yes",
		bug:  "a failed attempt is rolled back only on the nodes that have answered yes",
		edits: []edit{{
			file: "internal/lock/roundstate/token.go",
			old:  "case r.Goal == Discard && !s.Touched():",
			new:  "case r.Op.Deletes() && r.Goal != Release && !s.Granted():",
		}, {
			file: "internal/lock/ledger/ledger.go",
			old:  "mine := e.key.isHeld() || e.open > 0 || e.queued",
			new:  "mine := e.key.isHeld() || e.queued",
		}, {
			file: "internal/lock/ledger/ledger.go",
			old:  "// Touched reports whether",
			new:  "func (e *Entry) Granted() bool { return e.key.isHeld() }\n\n// Touched reports whether",
		}},
		trial: trial{"tests", "TestAFailedAttemptIsRolledBackOnNodesThatDidNotReply"},
	},
}
