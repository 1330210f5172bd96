// Package reexec starts the current executable as a child process that runs a registered function,
// called a role, instead of main.
package reexec

import (
	"os"
	"os/exec"
	"strings"
)

// variable is the environment variable that holds a child's role and argument.
const variable = "REDLOCK_ROLE"

// Register calls run and exits with its status if this process was started in the given role.
// Otherwise it does nothing. Call Register from an init function, so that every binary that links
// the package supports the role, including test binaries.
func Register(role string, run func(argument string) (status int)) {
	name, argument, _ := strings.Cut(os.Getenv(variable), " ")
	if name != role {
		return
	}
	_ = os.Unsetenv(variable) // child processes must not inherit the role
	os.Exit(run(argument))
}

// Variable returns the "KEY=value" environment entry that starts a process in the role.
func Variable(role, argument string) string { return variable + "=" + role + " " + argument }

// Command returns a command that runs this program in the role.
func Command(role, argument string) (*exec.Cmd, error) {
	program, err := os.Executable()
	if err != nil {
		return nil, err
	}
	cmd := exec.Command(program)
	cmd.Env = append(os.Environ(), Variable(role, argument))
	return cmd, nil
}
