package app

import (
	"fmt"
	"io"
	"regexp"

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

// helpHeading matches a heading of a help text, such as "EXIT STATUS:", with the blank line before it.
var helpHeading = regexp.MustCompile(`\n\n[A-Z ]+:\n`)

// splitHelp splits a command's description at its first heading.
func splitHelp(description string) (summary, details string) {
	at := helpHeading.FindStringIndex(description)
	if at == nil {
		return description, ""
	}
	return description[:at[0]], description[at[0]+len("\n\n"):]
}
