// Package about defines the field of report.Run that holds a scenario's description. The field
// is for the packages of this module, and is not part of the API of package report.
package about

// A Text is the description of a scenario.
type Text string

func (t *Text) field() *Text { return t }

// Of returns the Text of a *report.Run, which embeds it as an unexported field.
func Of(run interface{ field() *Text }) *Text { return run.field() }
