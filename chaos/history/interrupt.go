package history

// These marks are the Text of a Failed or Extended event whose call was ended by its context or its
// wait limit. Histories store them, so the values must not change.
const (
	// OutOfTime marks an interrupted call to which none of the other marks applies.
	OutOfTime = "out of time"

	// NoEvidence marks an error without a class, or the ErrNoQuorum without any node's result that a
	// wait limit returns in its place.
	NoEvidence = "out of time, without evidence"

	// Delayed marks the ErrNoQuorum of a call that ended while the loss guard was delaying the lock.
	Delayed = "out of time, delayed by the loss guard"

	// KnownOutage marks a call at whose end Client.Health showed no quorum. It takes precedence over
	// the other marks, and is not used for the result "possibly held".
	KnownOutage = "out of time, in a known outage"
)

// SkipHeld is the Text of the Begin event of a call with that option, which restricts the errors of an
// interrupted set.
const SkipHeld = "SkipHeld"

// IsInterruptMark reports whether the Text of an event is one of the marks.
func IsInterruptMark(text string) bool {
	return text == OutOfTime || text == NoEvidence || text == Delayed || text == KnownOutage
}
