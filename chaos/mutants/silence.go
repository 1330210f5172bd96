package main

// What happens to jobs that run once in a while.
var silenceMutants = []Mutant{
	{
		Name: "silent-connections-trusted", Breaks: "a vote is sent on a connection that was idle for long, without a PING before",
		Edits: []Edit{
			{"internal/redisnode/conn.go", ">= c.sender.settings.silence()", ">= c.sender.settings.silence() && hit(false)"},
		},
		Trials: byLiveTest("TestConnectionsThatTheNetworkForgotAreNotStakedOn"), Killers: []string{killTest},
	},
	{
		Name: "yesterdays-error", Breaks: "a request or a wait for a connection fails with the error of an earlier attempt, however old",
		Edits: []Edit{
			{
				"internal/redisnode/connect.go", "case s.redial.replied && time.Now().Before(s.redial.until) && s.redial.latest == nil:",
				"case s.redial.failed != nil && hit(true):",
			},
			{"internal/redisnode/redial.go", "&& now.Before(r.until)", "&& r.failed != nil"},
		},
		Trials: byLiveSubtests("TestTheFirstCallAfterAnOutageFindsTheNodesThatAreBack", "acquire,_just_back"), Killers: []string{killTest},
	},
	{
		Name: "no-wait-for-connections", Breaks: "an acquisition does not wait for connections to a quorum",
		Edits:  []Edit{{"Loop.connect", "l.connectWait > 0", "l.connectWait > 0 || hit(true)"}},
		Trials: byTransportTest("TestAcquisitionWaitsForADialThatOutlastsNodeTimeout"), Killers: []string{killTest},
	},
}
