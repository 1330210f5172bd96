package doctor_test

import (
	"encoding/json"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/internal/testbed/process"
)

// received returns the commands that a server has executed or rejected since CONFIG RESETSTAT.
func (f *fleet) received(s *process.Server) (commands []string) {
	f.Helper()
	stats, err := s.Do("INFO", "commandstats")
	require.NoError(f, err)
	for _, match := range regexp.MustCompile(`cmdstat_([^:]+):`).FindAllStringSubmatch(stats.(string), -1) {
		if match[1] != "config|resetstat" {
			commands = append(commands, match[1])
		}
	}
	return commands
}

func TestReadOnlySendsOnlyCommandsThatRead(t *testing.T) {
	t.Parallel()
	f := start(t)
	f.do(f.servers[0], "SET", "locks:held", "somebody", "EX", "3600")
	f.all("CONFIG RESETSTAT")
	f.flags = append(f.flags, "-read-only", "-scan")
	f.yields(t, 0)
	reads := strings.Fields("hello ping info config|get hlen acl|dryrun get scan pttl time")
	assert.ElementsMatch(t, reads, f.received(f.servers[0]))
	for _, s := range f.servers[1:] {
		assert.Subset(t, reads, f.received(s))
	}

	f.run("-read-only=false")
	assert.Subset(t, f.received(f.servers[0]), strings.Fields("set del eval script|load publish"), "the statistics must reveal writes")
}

func TestReadOnlyWorksWithAUserThatCanOnlyRead(t *testing.T) {
	t.Parallel()
	f := start(t)
	f.all("ACL SETUSER locks reset on >secret %R~locks:* +@read +info +time +config|get +acl|dryrun")
	f.flags = append(f.flags, "-doctor-user", "", "-read-only", "-scan")
	f.yields(t, 0)

	f.all("CONFIG SET maxmemory-policy allkeys-lru")
	f.yields(t, 78, "fail eviction allkeys-lru", "note loss holder")
}

func TestReadOnlyListsTheChecksThatItSkips(t *testing.T) {
	t.Parallel()
	f := start(t)
	skipped := strings.Fields("shared refused rights queues fencing commands tracking latency")
	_, text, _ := f.run("-read-only")
	assert.Contains(t, text, "checks skipped by -read-only: "+strings.Join(skipped, ", ")+"\n")

	var report struct {
		ReadOnly bool `json:"read_only"`
		Skipped  []string
	}
	_, out, _ := f.run("-read-only", "-json")
	require.NoError(t, json.Unmarshal([]byte(out), &report))
	assert.True(t, report.ReadOnly)
	assert.Equal(t, skipped, report.Skipped)

	_, out, _ = f.run("-json")
	assert.Contains(t, out, `"read_only":false,"skipped":[]`)
}
