package mutants

// voteMutants let a client hold a lock without the votes of a quorum.
var voteMutants = []mutant{
	{
		name: "majority-of-even",
		bug:  "half of an even number of nodes is a quorum",
		edits: []edit{{
			file: "quorum/quorum.go",
			old:  "return n/2 + 1",
			new:  "return (n + 1) / 2",
		}},
		trial: trial{"quorum", "TestAnyTwoMajoritiesShareAMember"},
	},
	{
		name: "quorum-of-the-reachable",
		bug:  "the quorum is a majority of the responsive nodes instead of all nodes",
		edits: []edit{{
			file: "internal/lock/lockkey/set.go",
			old:  "r.broadcast(!k.skipSuspects)",
			new: `responsive := 0
for _, m := range k.nodes().Members {
	if m.Responsive() {
		responsive++
	}
}
r.state.Need = responsive/2 + 1
r.broadcast(!k.skipSuspects)`,
		}},
		trial: trial{"tests", "TestTheQuorumCountsUnreachableNodesToo"},
	},
	{
		name: "extension-without-a-quorum",
		bug:  "one node's vote extends the lock",
		edits: []edit{{
			file: "internal/lock/lockkey/extend.go",
			old:  "x.broadcast(true)",
			new:  "x.state.Need = 1\nx.broadcast(true)",
		}},
		trial: trial{"tests", "TestReleaseAndExtendSayWhatHappened"},
	},
	{
		name: "resume-without-a-quorum",
		bug:  "Resume succeeds if one node has replaced the token",
		edits: []edit{{
			file: "internal/lock/lockkey/transfer.go",
			old:  "r.broadcast(true)\n\treturn k.awaitSet(ctx, r)",
			new:  "r.state.Need = 1\nr.broadcast(true)\nreturn k.awaitSet(ctx, r)",
		}},
		trial: trial{"tests", "TestOfTwoSimultaneousResumesExactlyOneWins"},
	},
	{
		name: "foreign-key-extended",
		bug:  "a node that has another client's key votes for an extension",
		edits: []edit{{
			file: "internal/lock/lockkey/answer.go",
			old:  "case a.Vote == node.VoteYes && !r.isTooYoung(a):",
			new:  "case a.Vote == node.VoteYes && !r.isTooYoung(a), a.Vote == node.VoteForeign && r.command.Op == node.OpExtend:",
		}},
		trial: trial{"tests", "TestTheErrorOfALostLockNamesTheRival"},
	},
	{
		name: "missing-key-votes",
		bug:  "a script's reply that the key is missing counts as a yes",
		edits: []edit{{
			file: "internal/redis/redisnode/command_answer.go",
			old:  "node.Answer{Vote: node.VoteAbsent}",
			new:  "node.Answer{Vote: node.VoteYes}",
		}},
		trial: trial{"internal/redis/redisnode", "TestASwapWithMustExistCreatesNothing"},
	},
	{
		name: "late-yes-counts-for-the-next-extension",
		bug:  "a reply to one extension also counts for the next, which may have a longer TTL",
		edits: []edit{{
			file: "internal/lock/roundstate/token.go",
			old:  "if e.Settled {",
			new: `if next := s.next; next != nil && next != r && r.Goal == Check && a.Vote == node.VoteYes {
	next.count(a)
	out = next.advance(out)
}
if e.Settled {`,
		}},
		trial: trial{"tests", "TestALateYesCountsForItsOwnExtensionOnly"},
	},

	// Queues and early attempts.
	{
		name: "grant-is-the-lock",
		bug:  "a waiter with a grant from its queue node needs no quorum",
		edits: []edit{{
			file: "internal/lock/lockkey/set.go",
			old:  "result := k.awaitQuorum(ctx, r)",
			new:  "result := k.awaitQuorum(ctx, r)\nresult.Won = result.Won || k.granted && result.Err == nil",
		}},
		trial: trial{"tests", "TestAWaiterBacksOffIfItsQueueNodeGrantsAHeldLock"},
	},
	{
		name: "grant-is-a-vote",
		bug:  "a queue's grant counts as a vote, although it has a shorter TTL than the lock",
		edits: []edit{{
			file: "internal/lock/lockkey/set.go",
			old:  "announce := swap",
			new:  "if k.granted {\nr.state.Nodes &^= nodeset.Bit(int(k.grantedBy))\nr.state.Need--\n}\nannounce := swap",
		}},
		trial: trial{"tests", "TestAQueuedLockHasItsFullTTLOnEveryNode"},
	},
	{
		name: "announcement-is-a-vote",
		bug:  "an early attempt counts the announcement as the queue node's vote",
		edits: []edit{{
			file: "internal/lock/lockkey/set.go",
			old:  "r.state.Essential = nodeset.Bit(int(k.grantedBy))",
			new:  "r.state.Nodes &^= nodeset.Bit(int(k.grantedBy))\nr.state.Need--",
		}},
		trial: trial{"tests", "TestAnAnnouncementIsNotAVote"},
	},

	// Replies that belong to another request or another server.
	{
		name: "expired-call-loses-its-place",
		bug:  "the reply to a call that has timed out is matched to the next call",
		edits: []edit{{
			file: "internal/redis/redisnode/conn_timeout.go",
			old:  "c.expireLocked(&scan)",
			new:  "c.expireLocked(&scan)\nc.inFlight.deleteFunc(func(c call) bool { return c.expired })",
		}},
		trial: trial{"internal/redis/redisnode", "TestLateReplyIsReportedAndKeepsTheConnection"},
	},
	{
		name: "withdrawn-call-keeps-its-place",
		bug:  "a call that was never sent takes the next call's reply",
		edits: []edit{{
			file: "internal/redis/redisnode/conn_writer.go",
			old:  "withdrawn = append(withdrawn,",
			new:  "c.launchLocked(next, now)\nwithdrawn = append(withdrawn,",
		}},
		trial: trial{"internal/redis/redisnode", "TestWithdrawnRequestIsNotSentAndTakesNoReply"},
	},
	{
		name: "server-votes-twice",
		bug:  "two addresses with the same run ID both vote",
		edits: []edit{{
			file: "internal/lock/nodeset/guard.go",
			old:  "err = m.identify(a.RunID).err",
			new:  "m.identify(a.RunID)\nerr = nil",
		}},
		trial: trial{"tests", "TestTwoAddressesOfOneServerCountOnce"},
	},
	{
		name: "cluster-votes-twice",
		bug:  "a Cluster that is listed under two seeds has two votes",
		edits: []edit{{
			file: "internal/redis/redisnode/cluster_identity.go",
			old:  "go other.recheck()",
			new:  "continue",
		}},
		trial: trial{"internal/redis/redisnode", "TestASecondNodeForOneClusterSendsNothing"},
	},
	{
		name: "cluster-identity-not-checked",
		bug:  "any server at a master's address votes for the Cluster",
		edits: []edit{{
			file: "internal/redis/redisnode/dial_handshake.go",
			old:  "s.open(ctx, s.lockOptions(), greet)",
			new:  "s.open(ctx, *s.options, greet)",
		}},
		trial: trial{"internal/redis/redisnode", "TestAServerAtAMastersAddressGetsNoCommands"},
	},
	{
		name: "cluster-follows-a-foreign-seed",
		bug:  "a seed of another Cluster replaces the slot map although a known server still replies",
		edits: []edit{{
			file: "internal/redis/redisnode/cluster_discover.go",
			old:  "return c.chooseCluster(ctx, known)",
			new:  "return c.askSeeds(ctx)",
		}},
		trial: trial{"internal/redis/redisnode", "TestASeedChangesTheClusterOnlyWhenNoMemberIsLeft"},
	},
}
