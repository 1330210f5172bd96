package humanize_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/internal/engine/humanize"
)

func TestAWideTableWrapsItsWidestTextColumn(t *testing.T) {
	wide := humanize.NewTable("name", "text", ">lost\nupdates")
	wide.Add("a b", strings.Repeat("word ", 19)+"end", "12")
	var out strings.Builder
	require.NoError(t, wide.WriteText(&out))
	require.Equal(t, []string{
		"name  text" + strings.Repeat(" ", 86) + "lost",
		strings.Repeat(" ", 93) + "updates",
		"a b   " + strings.Repeat("word ", 17) + "       12",
		"      word word end",
		"",
	}, strings.Split(out.String(), "\n"))
}

func TestAWordLongerThanTheTerminalIsKeptWhole(t *testing.T) {
	word := strings.Repeat("x", 120)
	wide := humanize.NewTable("text")
	wide.Add(word)
	var out strings.Builder
	require.NoError(t, wide.WriteText(&out))
	require.Equal(t, "text\n"+word+"\n", out.String())
}

func TestColumnsAlignByDisplayWidth(t *testing.T) {
	counts := humanize.NewTable("name", ">count")
	counts.Add("größer", "12")
	counts.Add("日本", "3")
	var out strings.Builder
	require.NoError(t, counts.WriteText(&out))
	require.Equal(t, "name    count\ngrößer     12\n日本        3\n", out.String())
}

func TestMarkdownEscapesTagsAndPipes(t *testing.T) {
	cells := humanize.NewTable("text", ">upper\nbound")
	cells.Add("<b>|", "3")
	var out strings.Builder
	require.NoError(t, cells.WriteMarkdown(&out))
	require.Equal(t, "| text | upper bound |\n| --- | ---:|\n| &lt;b>\\| | 3 |\n", out.String())
}
