package check

// A Verdict is the result of a run.
type Verdict string

// The verdicts.
const (
	// AsPromised means that the plan keeps the assumptions, and there was no violation.
	AsPromised Verdict = "as promised"
	// Violation means that there is a finding that no broken assumption explains.
	Violation Verdict = "violation"
	// UnsafeDetected means that the plan breaks an assumption, and the expected violation was
	// detected.
	UnsafeDetected Verdict = "unsafe by design, detected"
	// Unexpected means that the plan breaks an assumption, but no violation was detected.
	Unexpected Verdict = "UNEXPECTED: nothing was detected"
	// InconclusiveRun means that the run is inconclusive, because it had too little activity or the
	// machine stalled.
	InconclusiveRun Verdict = "proved nothing"
)

// OK reports whether the run had the expected result.
func (v Verdict) OK() bool { return v == AsPromised || v == UnsafeDetected }

// Label returns the verdict's display name. Reports in JSON contain the verdict's value instead.
func (v Verdict) Label() string {
	switch v {
	case AsPromised:
		return "no violation"
	case UnsafeDetected:
		return "expected violation"
	case Unexpected:
		return "expected violation not detected"
	case InconclusiveRun:
		return "inconclusive"
	default:
		return string(v)
	}
}
