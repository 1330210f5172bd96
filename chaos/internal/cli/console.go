package cli

import (
	"fmt"
	"io"
	"os"

	"github.com/quorumlock/redlock/chaos/internal/engine/humanize"
	"github.com/quorumlock/redlock/chaos/internal/engine/report"
)

type console struct {
	out io.Writer // results
	err io.Writer // progress and errors
}

// say prints a line of results, wrapped to the terminal's width.
func (c console) say(format string, args ...any) {
	for _, line := range humanize.Wrap(fmt.Sprintf(format, args...), humanize.Columns) {
		fmt.Fprintln(c.out, line)
	}
}

func (c console) printDetails(details []string) {
	for _, text := range details {
		fmt.Fprintln(c.out, humanize.Paragraph("  ", text))
	}
}

// showProgress prints the status periodically until stop is called.
func (c console) showProgress(status func() report.Status) (stop func()) {
	f, ok := c.err.(*os.File)
	return report.Progress(c.err, ok && report.Terminal(f), status)
}
