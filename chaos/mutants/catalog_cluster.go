package main

// Bugs in the routing, the redirections and the identity check of a node that is a Redis Cluster.
var clusterMutants = []Mutant{
	{
		Name: "cluster-redirection-keeps-the-uptime", Breaks: "a redirected request keeps the first server's uptime, so a restarted master passes the restart guard",
		Edits: []Edit{
			{"redisnode.conn.appendQueuedLocked", "next.uptime = uptime", "if next.hops == 0 { next.uptime = uptime } else { reached() }"},
		},
		Trials: byTransportTest("TestARedirectedRequestHasTheUptimeOfTheServerThatExecutedIt"), Killers: []string{killTest},
	},
	{
		Name: "cluster-former-master-stays-open", Breaks: "a former master is never closed, so its connections and goroutines leak",
		Edits:  []Edit{{"redisnode.Cluster.routeLocked", "_ = s.Close()", "reached()"}},
		Trials: byTransportTest("TestAFormerMasterIsClosedAfterItsRequestsHaveDrained"), Killers: []string{killTest},
	},
	{
		Name: "cluster-identity-not-checked", Breaks: "a connection for lock commands skips the identity check, so any server at a master's address votes",
		Edits:  []Edit{{"redisnode.conn.open", "s.lockOptions()", "hit(*s.options)"}},
		Trials: byTransportTest("TestAServerAtAMastersAddressGetsNoCommands"), Killers: []string{killTest},
	},
	{
		Name: "cluster-identified-by-address", Breaks: "slot maps are compared by address instead of server ID, so another Cluster that reuses an address votes",
		Edits: []Edit{
			{"cluster.Map.Overlaps", "ids := other.IDs()", "ids := hit(slices.Collect(maps.Keys(other.Servers())))"},
			{"cluster.Map.Overlaps", "for _, id := range", "for id := range"},
		},
		Trials: byTransportTest("TestAServerAtAMastersAddressGetsNoCommands"), Killers: []string{killTest},
	},
	{
		Name: "cluster-follows-a-foreign-seed", Breaks: "a seed of another Cluster replaces the slot map although a known server still replies",
		Edits:  []Edit{{"redisnode.Cluster.readMap", "c.chooseCluster(ctx, known)", "c.askSeeds(hit(ctx))"}},
		Trials: byTransportTest("TestASeedChangesTheClusterOnlyWhenNoMemberIsLeft"), Killers: []string{killTest},
	},
	{
		Name: "cluster-votes-twice", Breaks: "a Cluster that is listed under two seeds has two votes",
		Edits:  []Edit{{"redisnode.siblings.checkLocked", "slots.Overlaps(other.view.Load().slots)", "slots.Overlaps(other.view.Load().slots) && hit(false)"}},
		Trials: byTransportTest("TestASecondNodeForOneClusterSendsNothing"), Killers: []string{killTest},
	},
}
