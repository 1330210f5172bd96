package command

import (
	"fmt"
	"io"
	"strings"

	"github.com/quorumlock/redlock/bench/internal/report"
	"github.com/quorumlock/redlock/bench/internal/terminal"
)

// An outcome is the result of running the scenarios.
type outcome struct {
	run      *report.Run
	errs     []error // why scenarios did not finish
	report   string  // path of the report; empty if none was written
	replaced string  // the command that wrote the previous report, if it was a different command
}

// print writes the notes and the verdict line, and returns the exit status.
func (o outcome) print(out, errOut io.Writer) int {
	if o.report != "" {
		o.notes(out)
	}
	checked, wrong := o.run.Checked(), len(o.run.Failures())
	switch {
	case len(o.errs) > 0:
		o.printErrors(errOut)
		return NotMeasured
	case wrong > 0:
		o.verdict(out, fmt.Sprintf("FAIL: %d of %d predictions were wrong.", wrong, checked))
		return Different
	case len(o.run.Sections) == 0:
		o.verdict(out, "PASS: nothing was checked, because every scenario was skipped.")
	case checked == 0:
		o.verdict(out, "PASS: measurements finished; these scenarios have no predictions.")
	default:
		o.verdict(out, fmt.Sprintf("PASS: %d of %[1]d predictions matched.", checked))
	}
	return AsPredicted
}

func (o outcome) notes(w io.Writer) {
	for _, caveat := range o.run.Caveats() {
		fmt.Fprintln(w, caveat)
	}
	if targets := o.run.Targets(); targets > 0 {
		fmt.Fprintf(w, "Performance targets (advisory, not part of the verdict): %d met, %d missed.\n",
			targets-len(o.run.Missed()), len(o.run.Missed()))
	}
	for _, line := range o.run.Failures() {
		fmt.Fprintf(w, "Wrong prediction: %s\n", line)
	}
	if o.replaced != "" {
		fmt.Fprintf(w, "This run replaced the report of `%s`. To keep both next time, set -out or -update.\n", o.replaced)
	}
}

// printErrors prints the ERROR verdict. A single short error goes into the verdict line; otherwise,
// the errors are printed above that line.
func (o outcome) printErrors(w io.Writer) {
	line := fmt.Sprintf("ERROR: could not measure: %v.", o.errs[0])
	if len(o.errs) > 1 || !fits(line+o.location()) {
		for _, err := range o.errs {
			fmt.Fprintf(w, "bench: %v\n", err)
		}
		line = "ERROR: could not measure; the reason is above."
	}
	o.verdict(w, line)
}

// verdict writes the last line. A report path that does not fit goes above that line.
func (o outcome) verdict(w io.Writer, line string) {
	if fits(line + o.location()) {
		fmt.Fprintln(w, line+o.location())
		return
	}
	fmt.Fprintf(w, "%s\n%s\n", strings.TrimSpace(o.location()), line)
}

func (o outcome) location() string {
	if o.report == "" {
		return " No report."
	}
	return " Report: " + o.report
}

func fits(line string) bool { return len(line) <= terminal.Width && !strings.Contains(line, "\n") }
