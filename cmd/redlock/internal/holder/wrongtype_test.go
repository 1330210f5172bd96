//go:build unix

package holder_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/quorumlock/redlock/cmd/redlock/internal/app/fleettest"
)

func TestAnOperatorsCommandsBlameAHashOnAnotherProgram(t *testing.T) {
	t.Parallel()
	for line, status := range map[string]int{
		"skip -period day -tz UTC -for next -reason test key": 75,
		"forget -yes key": 75,
		"unlock key":      64,
		"unlock -yes -reason test key -token " + heldValue: 0,
	} {
		t.Run(line, func(t *testing.T) {
			t.Parallel()
			f := fleettest.Start(t, 3)
			doOn(f.Nodes, "HSET", "key", "field", "value")

			printed := strings.ToLower(f.Run(status, line).Stderr)

			assert.Contains(t, printed, "another program")
			assert.NotRegexp(t, "quorum|credentials|doctor", printed)
			assert.Equal(t, "value", f.Nodes[0].Do("HGET", "key", "field"))
		})
	}
}
