package e2e_test

import (
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/internal/testkit/recipe"
)

// An operator runs commands for one job, and pastes the commands that they print into a shell.
type operator struct {
	*daily
	job, prefix string
}

// run runs a command that has its nodes and prefix in flags, and returns all of its output. The
// name comes after the words of line, and before args.
func (o operator) run(want int, line, name string, args ...string) string {
	o.Helper()
	flags := []string{"-nodes", o.masters.urls(), "-prefix", o.prefix}
	if name != "" {
		flags = append(flags, "--", name)
	}
	c := o.daily.run(want, line, slices.Concat(flags, args)...)
	return c.output() + c.errors()
}

var commandLine = regexp.MustCompile(`(?m)^ *redlock (unlock|status|repair) .*`)

// paste runs the last command line in text, and returns all of its output. The environment has no
// usable nodes and no prefix. The flags stand for what the operator would type at a prompt.
func (o operator) paste(want int, text string, flags ...string) string {
	o.Helper()
	lines := commandLine.FindAllString(text, -1)
	require.NotEmpty(o, lines, text)
	args := recipe.Args(o.T, "bash", lines[len(lines)-1])
	c := o.in(o.T, "REDLOCK_NODES=", "REDLOCK_PREFIX=").run(want, "", slices.Insert(args, 1, flags...)...)
	return c.output() + c.errors()
}

// runs reports whether a host runs the job for the current period.
func (o operator) runs() bool {
	o.Helper()
	return o.run(0, "once -q "+o.schedule(), o.job, "echo", "runs") == "runs\n"
}

func (o operator) record(days int) string { return o.job + "#done:" + o.id(days) }

func TestEveryPrintedCommandWorksAsPasted(t *testing.T) {
	if _, err := exec.LookPath("bash"); err != nil {
		t.Skip(err)
	}
	confirmation := []string{"-yes", "-reason", "a test"}
	for _, job := range []string{`it's $HOME \ "größe" [*]`, "-yes\u202e\nx"} {
		o := operator{startDaily(t), job, "team's $locks:"}

		// The command of skip undoes the skip.
		o.paste(0, o.run(0, "skip -reason it's -for "+o.id(0)+" "+o.schedule(), job))
		require.True(t, o.runs())

		// The command of unlock deletes a record. One node has another, for which it prints a second command.
		other := strings.Repeat("a", 40) + "/done web's 2025-06-28T01:00:00Z"
		suggestion := o.run(64, "unlock", o.record(0))
		_, err := o.masters[2].Do("SET", o.prefix+o.record(0), other, "EX", "3600")
		require.NoError(t, err)
		o.paste(0, o.paste(0, suggestion, confirmation...), confirmation...)

		// The command of once leads to the command that resets a recorded failure.
		o.run(1, "once -max-attempts 1 "+o.schedule(), job, "false")
		refusal := o.run(65, "once -max-attempts 1 "+o.schedule(), job, "true")
		o.paste(0, o.paste(64, refusal), confirmation...)
		require.True(t, o.runs())

		// The commands of inspect and unlock show the job's periods.
		o.run(0, "once -for previous "+o.schedule(), job, "true")
		for _, hint := range []string{o.run(0, "inspect", o.record(1)), o.run(0, "unlock", o.record(1)), o.run(0, "inspect -all", "")} {
			assert.Regexp(t, " ok +"+o.id(0)+" +done ", o.paste(0, hint))
		}

		// The command of doctor restores a lost copy.
		o.masters[:1].do(t, "FLUSHALL")
		doctor := o.command("doctor -read-only -watch 10ms", "-nodes", o.masters.urls(), "-prefix", o.prefix)
		doctor.run() // the status depends on other findings
		o.paste(0, doctor.output())
		assert.Equal(t, len(o.masters), o.masters.holds(t, o.prefix+o.record(0)))

		// Forget prints the flags that delete the job.
		_, flags, _ := strings.Cut(o.run(64, "forget", job), "repeat this command with ")
		o.run(0, "forget "+flags, job)
		assert.Contains(t, o.run(1, "status", ""), "no job has a record")
	}
}

// The operator has exported the nodes of production, and overrides them for one command.
func TestAPrintedCommandReachesTheNodesOfTheCommandThatPrintedIt(t *testing.T) {
	if _, err := exec.LookPath("bash"); err != nil {
		t.Skip(err)
	}
	production, staging := startDaily(t), startDaily(t)
	production.run(0, "skip -reason holiday -for next "+production.schedule(), "job")
	printed := staging.run(0, "skip -reason holiday -for next "+staging.schedule(), "job").output()

	production.run(0, "", recipe.Args(t, "bash", commandLine.FindString(printed))...)
	assert.Zero(t, staging.masters.holds(t, "job#done:"+staging.id(1)))
	assert.Positive(t, production.masters.holds(t, "job#done:"+production.id(1)))
}

func TestAPrintedCommandHasNoPasswordAndAsksForTheNodes(t *testing.T) {
	if _, err := exec.LookPath("bash"); err != nil {
		t.Skip(err)
	}
	o := operator{daily: startDaily(t), job: "job"}
	o.masters.do(t, "ACL SETUSER locks on >secret ~* &* +@all")
	urls := strings.ReplaceAll(o.masters.urls(), "//", "//locks:secret@")
	printed := o.daily.run(0, "skip -reason test -for "+o.id(0)+" "+o.schedule(), "-nodes", urls, o.job).output()
	assert.NotContains(t, printed, "secret")

	said, err := exec.Command("bash", "-c", "unset NODES; redlock() { :; }; "+commandLine.FindString(printed)).CombinedOutput()
	require.Error(t, err)
	assert.Contains(t, string(said), "NODES: set it to the value of -nodes")

	t.Setenv("NODES", urls)
	o.paste(0, printed)
	assert.True(t, o.runs())
}
