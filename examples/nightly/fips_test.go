package main

import (
	"os"
	"os/exec"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/testbed/soak"
)

// With GODEBUG=fips140=only, computing a SHA-1 panics. The client must therefore get the hashes of
// its scripts from the servers.
func TestTheScenarioInAProcessRestrictedToFIPS(t *testing.T) {
	forEachFleet(t, withFIPSOnly(testScenarioCommands))
}

// The scenario cannot use fake time here: the FIPS entropy source measures clock jitter.
func TestSoakTheWholeScenarioRestrictedToFIPS(t *testing.T) {
	soak.Only(t)
	forEachFleet(t, withFIPSOnly(soakScenario))
}

// testScenarioCommands performs the scenario's lock operations without its short timeouts.
func testScenarioCommands(t *testing.T, urls string) {
	client, err := newNodeSet(urls, time.Minute).connect(&redlock.Options{NodeTimeout: time.Minute})
	require.NoError(t, err)
	defer client.Close()
	lock, err := client.Acquire(t.Context(), "job", time.Hour)
	require.NoError(t, err)
	_, err = client.TryAcquire(t.Context(), "job", time.Hour)
	require.ErrorIs(t, err, redlock.ErrHeld)
	_, err = client.Look(t.Context(), "job")
	require.NoError(t, err)
	require.NoError(t, lock.Extend(t.Context(), time.Hour))
	require.NoError(t, lock.Release(t.Context()))
}

// withFIPSOnly wraps a test so that it runs in a child process that allows only FIPS-approved
// algorithms.
func withFIPSOnly(test fleetTest) fleetTest {
	const setting = "fips140=only"
	if os.Getenv("GODEBUG") == setting {
		return test
	}
	return func(t *testing.T, _ string) { // the child starts its own servers
		child := exec.Command(os.Args[0], "-test.v", "-test.run=^"+t.Name()+"$")
		child.Env = append(os.Environ(), "GODEBUG="+setting)
		output, err := child.CombinedOutput()
		require.NoError(t, err, "%s", output)
		require.Contains(t, string(output), t.Name(), "the child did not run the test")
	}
}
