//go:build unix

package status_test

import (
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/alicebob/miniredis/v2"
	"github.com/alicebob/miniredis/v2/server"
	"github.com/stretchr/testify/assert"

	"github.com/quorumlock/redlock/cmd/redlock/internal/app/apptest"
)

// startHooked returns the URL of a node that passes each command to hook first.
func startHooked(t *testing.T, hook server.Hook) string {
	t.Helper()
	m := miniredis.RunT(t)
	m.Server().SetPreHook(hook)
	return "redis://" + m.Addr()
}

// runOn runs a command on one node, and returns its exit status and all of its output.
func runOn(url, line string) (status int, said string) {
	status, stdout, stderr := apptest.Run(append(strings.Fields(line), "-nodes", url, "-connect-timeout", "1m")...)
	return status, stdout + stderr
}

func TestReadsWaitForASlowLogin(t *testing.T) {
	t.Parallel()
	url := startHooked(t, func(_ *server.Peer, command string, _ ...string) bool {
		if command == "HELLO" {
			time.Sleep(1500 * time.Millisecond)
		}
		return false
	})

	// The node is empty, so each command reports that it has found nothing.
	for line, want := range map[string]struct {
		status int
		text   string
	}{
		"status":                          {1, "no job has a record"},
		"skip -for next -reason test job": {64, "no schedule is stored"},
		"inspect -all":                    {0, "NAME"},
	} {
		t.Run(line, func(t *testing.T) {
			t.Parallel()
			status, said := runOn(url, line)
			assert.Equal(t, want.status, status, said)
			assert.Contains(t, said, want.text)
		})
	}
}

// Each further request to a hung server would cost another -connect-timeout.
func TestAServerThatHasNotRepliedIsNotAskedAgain(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{"", "?cluster=true"} {
		var reads atomic.Int32
		url := startHooked(t, func(peer *server.Peer, command string, _ ...string) bool {
			if command == "GET" {
				reads.Add(1)
				peer.Close()
			}
			return command == "GET"
		})

		status, said := runOn(url+kind, "status -period day job")
		assert.Equal(t, 69, status, said)
		assert.EqualValues(t, 1, reads.Load(), said)
	}
}

// denyOtherKeys acts as an ACL with the pattern ~locks:*. Like Redis, it does not restrict SCAN.
func denyOtherKeys(peer *server.Peer, command string, args ...string) bool {
	var key string
	switch command {
	case "GET", "SET", "PTTL":
		key = args[0]
	case "EVAL", "EVALSHA":
		key = args[2]
	default:
		return false
	}

	if strings.HasPrefix(key, "locks:") {
		return false
	}
	peer.WriteError("NOPERM No permissions to access a key")
	return true
}

func TestADeniedKeyIsBlamedOnThePrefix(t *testing.T) {
	t.Parallel()
	url := startHooked(t, denyOtherKeys)
	for _, kind := range []string{"", "?cluster=true"} {
		for _, line := range []string{
			"status settle",
			"status -period day settle",
			"skip -period day -for next -reason test settle",
			"forget settle",
			"inspect settle",
			"unlock settle",
		} {
			status, said := runOn(url+kind, line+" -node-timeout 1m")
			assert.Equal(t, 77, status, "%s%s: %s", line, kind, said)
			assert.Regexp(t, "NOPERM [^;]*-prefix", said, line+kind)
		}
	}

	status, said := runOn(url, "repair")
	assert.Equal(t, 77, status, said)
	assert.Regexp(t, "NOPERM [^;]*-prefix", said)

	status, said = runOn(url, "status -prefix locks: settle")
	assert.Equal(t, 1, status, "with the right prefix, the job has never run: %s", said)
}
