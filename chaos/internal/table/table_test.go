package table_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/internal/table"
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
