package e2e_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/quorumlock/redlock/internal/testbed"
)

// A place is the environment in which a test starts redlock.
type place int

const (
	inGroup     place = iota // in its own process group
	onTerminal               // on its own pseudo-terminal
	inContainer              // as PID 1 of a new PID namespace

	withoutPriority // in its own process group, without permission to raise its priority
)

// startIn starts the command in the given place.
func (c *call) startIn(on place) {
	c.t.Helper()
	if on == withoutPriority {
		c.under("setpriv", "--bounding-set=-sys_nice")
	}
	switch on {
	case onTerminal:
		c.onTerminal()
	case inContainer:
		c.inContainer()
	default:
		c.cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
		c.start()
	}
}

// inContainer starts redlock as PID 1 of a new PID namespace.
func (c *call) inContainer() {
	c.t.Helper()
	c.under("unshare", "--pid", "--fork", "--kill-child", "--mount-proc")
	c.contained = true
	c.start()
}

// under wraps redlock in another program, such as unshare. It skips the test if the current user
// may not run that program.
func (c *call) under(program ...string) {
	c.t.Helper()
	testbed.Need(c.t, "process", exec.Command(program[0], append(program[1:], "true")...).Run())
	c.cmd.Args = slices.Concat(program, []string{c.cmd.Path}, c.cmd.Args[1:])
	c.cmd.Path, _ = exec.LookPath(program[0])
}

// holderOf returns the process id of redlock.
func holderOf(c *call) int {
	if c.contained {
		return children(c.Pid())[0]
	}
	return c.Pid()
}

// guardOf returns the process id of the guard, which is the holder's only child.
func guardOf(c *call) int { return children(holderOf(c))[0] }

func children(pid int) (all []int) {
	threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", pid))
	for _, t := range threads {
		line, _ := os.ReadFile(t)
		for word := range strings.FieldsSeq(string(line)) {
			child, _ := strconv.Atoi(word)
			all = append(all, child)
		}
	}
	return all
}

func hasEnded(pid string) bool {
	state, err := os.ReadFile(fmt.Sprintf("/proc/%s/stat", pid))
	return err != nil || strings.Contains(string(state), ") Z ")
}
