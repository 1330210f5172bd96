package table_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/internal/table"
)

func TestAWideTableWrapsItsWidestTextColumn(t *testing.T) {
	wide := table.New("name", "text", ">lost\nupdates")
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
	wide := table.New("text")
	wide.Add(word)
	var out strings.Builder
	require.NoError(t, wide.WriteText(&out))
	require.Equal(t, "text\n"+word+"\n", out.String())
}

func TestWidthCountsTheLongestLineOfEachColumnAndTheGaps(t *testing.T) {
	counts := table.New("name", ">lost\nupdates")
	counts.Add("größer", "12")
	require.Equal(t, 6+2+7, counts.Width())
}

func TestMarkdownEscapesTagsAndPipesButNotComparisons(t *testing.T) {
	cells := table.New("text", ">upper\nbound")
	cells.Add("<b>|", "<= 3")
	var out strings.Builder
	require.NoError(t, cells.WriteMarkdown(&out))
	require.Equal(t, "| text | upper bound |\n| --- | ---: |\n| &lt;b>\\| | <= 3 |\n", out.String())
}
