package app

import (
	"fmt"
	"io"
	"strings"

	"github.com/urfave/cli/v3"
)

func init() {
	cli.HelpPrinter = printHelp
}

// printHelp prints a help page with the details after the flags. Package cli would print the whole
// description first.
func printHelp(w io.Writer, template string, data any) {
	command := *data.(*cli.Command)
	summary, details := splitHelp(command.Description)

	command.Description = summary
	cli.DefaultPrintHelp(w, template, &command)
	if details != "" {
		fmt.Fprintf(w, "\n%s\n", details)
	}
}

// splitHelp splits a command's description at its first heading.
func splitHelp(description string) (summary, details string) {
	blocks := strings.Split(description, "\n\n")
	for i, block := range blocks {
		if _, _, found := cutHeading(block); found {
			return strings.Join(blocks[:i], "\n\n"), strings.Join(blocks[i:], "\n\n")
		}
	}
	return description, ""
}

// cutHeading reports whether a paragraph of a help text starts with a heading, such as "EXIT STATUS:".
// If so, it returns the heading without its colon, and the rest of the paragraph.
func cutHeading(block string) (heading, rest string, found bool) {
	heading, rest, found = strings.Cut(block, ":\n")
	return heading, rest, found && heading == strings.ToUpper(heading)
}
