package doctor_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/internal/testbed/proxy"
)

const periodRecord = "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa/done web [period 2025-06-28] 2025-06-28T01:00:00Z"

func TestRecordsThatLackCopiesAreAWarning(t *testing.T) {
	t.Parallel()
	f := start(t)
	f.do(f.servers[0], "SET", "locks:job#done:2025-06-28", periodRecord, "EX", "3600")
	f.yields(t, 0, "warn copies job#done:2025-06-28")
}

func TestTheDoctorUserAloneFindsMissingCopiesWhileANodeIsDown(t *testing.T) {
	t.Parallel()
	f := start(t)
	f.do(f.servers[1], "SET", "locks:job#done:2025-06-28", periodRecord, "EX", "3600")
	require.NoError(t, f.servers[0].Kill())
	for i := range f.urls {
		f.urls[i] = strings.Replace(f.urls[i], "locks:", "doctor:", 1)
	}
	status, out, _ := f.run("-read-only", "-doctor-user", "")
	assert.Equal(t, 78, status)
	_, lacking, _ := strings.Cut(f.urls[2], "@")
	assert.Regexp(t, `WARN +copies  `+lacking+`: records .*\n +Run redlock repair\.`, out)
}

func TestKeysThatRepairDoesNotCopyYieldNothing(t *testing.T) {
	t.Parallel()
	f := start(t)
	for name, owner := range map[string]string{
		"lock#done:1": "web",
		"old#done":    "done web 2025-06-28T01:00:00Z",
		"late#done":   "done web [expires 2025-06-28T02:00:00Z] 2025-06-28T01:00:00Z",
	} {
		f.do(f.servers[0], "SET", "locks:"+name, strings.Repeat("a", 40)+"/"+owner, "EX", "3600")
	}
	f.yields(t, 0)
}

func TestAUserWhoMayNotScanCausesOneDenialAndANote(t *testing.T) {
	t.Parallel()
	f := start(t)
	f.do(f.servers[0], "SET", "locks:job#done:2025-06-28", periodRecord, "EX", "3600")
	f.all("ACL SETUSER doctor -scan")
	f.yields(t, 0, "note copies SCAN")
	stats, err := f.servers[0].Do("INFO", "commandstats")
	require.NoError(t, err)
	assert.Regexp(t, `cmdstat_scan:calls=0,.*rejected_calls=1,`, stats)
}

func TestTheFlagScanNamesItsMissingPermission(t *testing.T) {
	t.Parallel()
	f := start(t)
	f.flags = append(f.flags, "-scan")
	f.all("ACL SETUSER doctor -scan")
	f.yields(t, 78, "unknown unread +scan", "note copies SCAN")
}

// Dropping the reply to SCAN simulates a server that has too many keys to scan in time.
func TestASearchThatReachesItsTimeLimitSaysSo(t *testing.T) {
	t.Parallel()
	f := start(t)
	f.flags = append(f.flags, "-read-only", "-node-timeout", "1s")
	f.proxy(0, f.servers[0]).Add(proxy.Fault{Kind: proxy.DropReply, Commands: []string{"SCAN"}})
	_, out, _ := f.run()
	assert.Regexp(t, `NOTE +copies: not every record .* time limit.*\n.*redlock repair`, out)
}
