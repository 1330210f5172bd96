package app

import (
	"strings"

	"github.com/urfave/cli/v3"
)

const (
	// usageWidth is the width of a flag's description: 80 columns minus the longest flag name.
	usageWidth = 50

	// usageBreak continues a flag's description in the same column of the help page.
	usageBreak = "\n\t"
)

func init() {
	flagText := cli.FlagStringer
	cli.FlagStringer = func(f cli.Flag) string { // show flags with one hyphen, as the examples do
		names, usage, _ := strings.Cut(flagText(f), "\t")
		return strings.ReplaceAll(names, "--", "-") + "\t" + wrapUsage(usage)
	}
}

// wrapUsage wraps a flag's description. Package cli does not wrap flags that have categories.
func wrapUsage(usage string) string {
	var lines []string
	for _, word := range strings.Fields(usage) {
		if last := len(lines) - 1; last >= 0 && len(lines[last])+1+len(word) <= usageWidth {
			lines[last] += " " + word
		} else {
			lines = append(lines, word)
		}
	}
	return strings.Join(lines, usageBreak)
}
