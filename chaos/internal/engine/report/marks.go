package report

import "github.com/quorumlock/redlock/chaos/internal/engine/check"

// Marks converts findings to marks for the report. The report derives further marks for stale
// writes and lost updates from the history.
func Marks(findings []check.Finding) (marks []Mark) {
	for _, f := range findings {
		kind := Note
		switch f.Check {
		case check.CheckOverlap:
			kind = Overlap
		case check.CheckStore:
			kind = LostUpdate
		}
		marks = append(marks, Mark{Kind: kind, Name: f.Name, From: f.From, To: f.To, Clients: f.Clients, Text: f.Text})
	}
	return marks
}
