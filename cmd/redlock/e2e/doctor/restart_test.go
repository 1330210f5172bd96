package doctor_test

import (
	"regexp"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestYoungNodesAreNamedButDoNotFail(t *testing.T) {
	t.Parallel()
	before := time.Now()
	f := start(t)
	f.flags = append(f.flags, "-restart-guard", "1h")
	status, found := f.examine()
	assert.Zero(t, status)
	var nodes []string
	for _, x := range found { // the nodes may have started in different seconds
		require.Equal(t, "warn young", x.Level+" "+x.ID)
		votesAt, err := time.Parse(time.RFC3339, regexp.MustCompile(`from (\S+);`).FindStringSubmatch(x.Text)[1])
		require.NoError(t, err)
		const window = time.Hour + 36*time.Second
		assert.WithinRange(t, votesAt, before.Add(window), time.Now().Add(window+2*time.Second))
		nodes = append(nodes, x.Nodes...)
	}
	assert.Len(t, nodes, 3)
}

func TestTheGuardNeedsTheLockUserToReadTheUptime(t *testing.T) {
	t.Parallel()
	f := start(t)
	f.all("ACL SETUSER locks -info")
	f.yields(t, 0)
	f.flags = append(f.flags, "-restart-guard", "1h", "-read-only")
	f.yields(t, 78, "fail guard +info|server")
}

func TestTheGuardNeedsAServerWithINFO(t *testing.T) {
	t.Parallel()
	f := startWithout(t, "INFO")
	f.flags = append(f.flags, "-restart-guard", "1h")
	f.yields(t, 78, "fail guard disabled", "warn hidden maxmemory_policy")
}
