package app

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/urfave/cli/v3"

	"github.com/quorumlock/redlock/cmd/redlock/internal/masters"
)

// man returns the command that prints the manual page, which is generated from the help texts.
func man() *cli.Command {
	return &cli.Command{
		Name:  "man",
		Usage: "print the manual page",
		Description: `Prints the manual page in man(7) format. To read or install it:

   redlock man | man -l -
   redlock man >/usr/local/share/man/man1/redlock.1`,
		HideHelpCommand: true,
		Action: func(_ context.Context, c *cli.Command) error {
			_, err := io.WriteString(c.Root().Writer, manual(c.Root()))
			return err
		},
	}
}

// noHyphenation keeps flags in one piece, and aligns the text on the left. groff 1.24 undoes the
// first two requests at every paragraph, and uses the register HY and the string AD instead.
const noHyphenation = ".nh\n.ad l\n.nr HY 0\n.ds AD l\n"

// manual returns the manual page in man(7) format.
func manual(root *cli.Command) string {
	var b strings.Builder
	fmt.Fprintf(&b, ".TH REDLOCK 1 \"\" \"redlock %s\"\n", escape(root.Version))
	b.WriteString(noHyphenation)
	fmt.Fprintf(&b, ".SH NAME\nredlock \\- %s\n", escape(root.Usage))
	fmt.Fprint(&b, ".SH SYNOPSIS\n.B redlock\nCOMMAND [FLAG]... [ARGUMENT]...\n")
	fmt.Fprintf(&b, ".SH DESCRIPTION\n%s", paragraphs(root.Description))
	commands := slices.DeleteFunc(slices.Clone(root.Commands), func(c *cli.Command) bool { return c.Hidden || c.Name == "help" })
	for _, c := range commands {
		summary, details := splitHelp(c.Description)
		fmt.Fprintf(&b, ".SH \"REDLOCK %s\"\n%s.\n", escape(strings.ToUpper(c.Name)), escape(c.Usage))
		fmt.Fprintf(&b, ".PP\n.B redlock %s\n[FLAG]... %s\n%s", escape(c.Name), escape(c.ArgsUsage), paragraphs(summary))
		writeFlags(&b, c, func(category string) bool { return category != masters.Category })
		b.WriteString(paragraphs(details))
	}
	fmt.Fprint(&b, ".SH \"CONNECTION FLAGS\"\nEvery command that connects to the nodes accepts these flags.\n")
	writeFlags(&b, commands[0], func(category string) bool { return category == masters.Category })
	return b.String()
}

// writeFlags writes the help text of the flags in the wanted categories.
func writeFlags(b *strings.Builder, c *cli.Command, wanted func(category string) bool) {
	for _, f := range c.VisibleFlags() {
		if in, ok := f.(cli.CategorizableFlag); !ok || !wanted(in.GetCategory()) || f.Names()[0] == "help" {
			continue
		}
		name, text, _ := strings.Cut(f.String(), "\t")
		fmt.Fprintf(b, ".TP\n.B %s\n%s\n", escape(name), escape(strings.ReplaceAll(text, usageBreak, " ")))
	}
}

// paragraphs converts a help text to man(7) paragraphs. Examples and tables keep their formatting.
func paragraphs(text string) string {
	if text == "" {
		return ""
	}

	var b strings.Builder
	underHeading := false
	for _, block := range strings.Split(text, "\n\n") {
		b.WriteString(".PP\n")
		if heading, rest, found := cutHeading(block); found {
			fmt.Fprintf(&b, ".B %s\n.br\n", escape(heading))
			block, underHeading = rest, true
		}
		if underHeading {
			block = unindent(block)
		}

		switch {
		case strings.HasPrefix(block, helpIndent): // an example
			fmt.Fprintf(&b, ".RS 3\n.nf\n%s\n.fi\n.RE\n", escape(unindent(block)))
		case strings.Contains(block, "  "): // a table
			fmt.Fprintf(&b, ".nf\n%s\n.fi\n", escape(block))
		default:
			fmt.Fprintf(&b, "%s\n", escape(block))
		}
	}
	return b.String()
}

// helpIndent is one level of indentation in a help text.
const helpIndent = "   "

func unindent(block string) string {
	return strings.ReplaceAll(strings.TrimPrefix(block, helpIndent), "\n"+helpIndent, "\n")
}

// escape escapes the characters that are special in man(7) format, and those that groff would replace
// with typographic characters, which a shell does not accept.
func escape(text string) string {
	text = strings.NewReplacer(
		`\`, `\e`, "\n.", "\n\\&.",
		"-", `\-`, "'", `\(aq`, "`", `\(ga`, "^", `\(ha`, "~", `\(ti`,
	).Replace(text)
	if strings.HasPrefix(text, ".") {
		return `\&` + text
	}
	return text
}
