package check

// Exit statuses.
const (
	ExitPass = iota
	ExitFail
	ExitCannotRun
	ExitInconclusive
)

// ExitStatus returns the exit status of a run that finished.
func ExitStatus(v Verdict) int {
	switch {
	case v.OK():
		return ExitPass
	case v == InconclusiveRun:
		return ExitInconclusive
	}
	return ExitFail
}

// ExitWord returns PASS, FAIL or INCONCLUSIVE for an exit status.
func ExitWord(status int) string {
	switch status {
	case ExitPass:
		return "PASS"
	case ExitFail:
		return "FAIL"
	}
	return "INCONCLUSIVE"
}
