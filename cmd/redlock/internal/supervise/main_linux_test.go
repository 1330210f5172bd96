package supervise

import (
	"os/exec"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// The test process acts as the guard of a command that has ended, and its child as an adopted process.
func TestAGuardWaitsForTheGuardOfANestedProgramThatHasDied(t *testing.T) {
	for name, waits := range map[string]bool{guardName: true, "daemon": false} {
		child := exec.Command("sh", "-c", "printf %s $0 >/proc/self/comm; echo; read line", name)
		input, err := child.StdinPipe()
		require.NoError(t, err)
		output, err := child.StdoutPipe()
		require.NoError(t, err)
		require.NoError(t, child.Start())
		_, err = output.Read(make([]byte, 1)) // the child now has its name
		require.NoError(t, err)

		r := run{Command: Command{Until: Now() + time.Hour}, result: Result{Exited: true}}
		assert.Equal(t, !waits, r.step(), name)

		require.NoError(t, input.Close())
		_ = child.Wait() // read fails at the end of its input
		r.scanAt = 0
		assert.True(t, r.step(), "%s has exited", name)
	}
}

func TestAGuardWaitsForASignalThatIsStillBeingForwarded(t *testing.T) {
	leftover := exec.Command("sleep", "600")
	leftover.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	require.NoError(t, leftover.Start())
	t.Cleanup(func() {
		_ = leftover.Process.Kill()
		_ = leftover.Wait() // reports the signal
	})

	r := run{Command: Command{Leftovers: Auto, Grace: time.Hour}, tree: tree{pid: leftover.Process.Pid}}
	r.noteExit(0)
	exit := r.auto.since

	assert.False(t, r.handleLeftovers(exit+time.Millisecond))
	assert.True(t, r.handleLeftovers(exit+forwardDelay))

	r.terminating, r.scanAt = true, 0
	assert.False(t, r.handleLeftovers(exit+forwardDelay))
}
