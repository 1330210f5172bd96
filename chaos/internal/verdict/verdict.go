// Package verdict maps the result of a run to its exit status, and to the word that reports show.
package verdict

import "github.com/quorumlock/redlock/chaos/check"

// Exit statuses.
const (
	Pass = iota
	Fail
	CannotRun
	Inconclusive
)

// Status returns the exit status of a run that finished.
func Status(v check.Verdict) int {
	switch {
	case v.OK():
		return Pass
	case v == check.ProvedNothing:
		return Inconclusive
	}
	return Fail
}

// Word returns PASS, FAIL or INCONCLUSIVE for an exit status.
func Word(status int) string {
	switch status {
	case Pass:
		return "PASS"
	case Fail:
		return "FAIL"
	}
	return "INCONCLUSIVE"
}
