package holder

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/quorumlock/redlock/cmd/redlock/internal/input"
	"github.com/quorumlock/redlock/cmd/redlock/internal/masters"
)

func TestASuggestedUnlockOmitsNoFlag(t *testing.T) {
	for _, flag := range Unlock().Flags {
		f := flag.(*input.Flag)
		isConnection := f.Category == masters.Category
		assert.True(t, isConnection || f.Name == "token" || slices.Contains(repeatedFlags, f.Name), "add -%s to repeatedFlags", f.Name)
	}
}
