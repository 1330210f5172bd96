package mutants

// jobMutants run a period of a scheduled job twice.
var jobMutants = []mutant{
	{
		name: "job-not-checked-under-the-lock",
		bug:  "a waiter does not read the record again once it has the lock",
		edits: []edit{{
			file: "internal/jobs/jobrun/run.go",
			old:  "err := r.read(ctx)",
			new:  "if holdsLock {\nreturn nil\n}\nerr := r.read(ctx)",
		}},
		trial: trial{"once", "TestOneHostRunsAndTheOthersWaitForItsResult"},
	},
	{
		name: "job-record-ends-with-the-context",
		bug:  "the write of a record is not retried after the caller's context has ended",
		edits: []edit{{
			file: "internal/jobs/jobrun/run.go",
			old:  "context.WithoutCancel(ctx)",
			new:  "ctx",
		}},
		trial: trial{"once", "TestTheRecordIsRetriedDuringAnOutageAfterTheContextIsCanceled"},
	},
	{
		name: "job-record-needs-a-quorum",
		bug:  "a record that only a minority of nodes still has is ignored",
		edits: []edit{{
			file: "internal/jobs/record/copies.go",
			old:  "case !hasQuorum && r.Expired(now):",
			new:  "case !hasQuorum:",
		}},
		trial: trial{"internal/jobs/record", "TestWhichRecordCountsAndIsCopied"},
	},
	{
		name: "job-forgets-its-success",
		bug:  "a running Job repeats its period after all nodes have lost their data",
		edits: []edit{{
			file: "internal/jobs/jobrun/memory.go",
			old:  "known := cmp.Or(found, r.Memory.load(r.slot.Name))",
			new:  "known := found",
		}},
		trial: trial{"once", "TestTheManualsLoopRunsOnceAlthoughAllNodesLoseTheirData"},
	},
}
