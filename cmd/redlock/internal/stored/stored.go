// Package stored defines the parts of the record format that once writes, and that inspect and
// unlock read. Released clients read the same records, so these values must not change.
package stored

// The owner of a record starts with RecordPrefix. It ends with FailedSuffix if the job failed.
const (
	RecordPrefix = "done "
	FailedSuffix = " failed"
)
