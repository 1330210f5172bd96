package supervise

import (
	"os/exec"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// The test process acts as the guard of a command that has ended, and its child as an adopted process.
func TestAGuardWaitsForTheGuardOfANestedProgramThatHasDied(t *testing.T) {
	for name, waits := range map[string]bool{guardName: true, "daemon": false} {
		child := exec.Command("sh", "-c", "echo; read line")
		child.Args[0] = name
		input, err := child.StdinPipe()
		require.NoError(t, err)
		output, err := child.StdoutPipe()
		require.NoError(t, err)
		require.NoError(t, child.Start())
		_, err = output.Read(make([]byte, 1)) // the child now has its command line
		require.NoError(t, err)

		r := run{Command: Command{Until: Now() + time.Hour}, result: Result{Exited: true}}
		assert.Equal(t, !waits, r.step(), name)

		require.NoError(t, input.Close())
		_ = child.Wait() // read fails at the end of its input
		assert.True(t, r.step(), "%s has exited", name)
	}
}

func TestAGuardWaitsForASignalThatIsStillBeingForwarded(t *testing.T) {
	r := run{Command: Command{Leftovers: Auto}}
	r.noteExit(0)
	exit := r.auto.since

	assert.False(t, r.handleLeftovers(exit+time.Millisecond))
	assert.True(t, r.handleLeftovers(exit+forwardDelay))

	r.terminating = true
	assert.False(t, r.handleLeftovers(exit+forwardDelay))
}
