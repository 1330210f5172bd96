//go:build unix && !linux

package supervise

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"time"
)

const (
	// listingTime is the time that the guard allows for listing the processes before the deadline.
	listingTime = 250 * time.Millisecond

	// psTimeout ends a ps that hangs. The guard then signals only the process group or the main process.
	psTimeout = 5 * time.Second
)

// A listing is the state of [tree.list].
type listing struct {
	// known has the last list's processes. These systems give an orphan to process 1, so the guard must
	// remember that the orphan belongs to the command.
	known []psEntry
}

func newListing() listing { return listing{} }

// list returns the main process, the members of its own group, the processes that an earlier call has
// returned, and the descendants of all of these. It returns nil if ps fails.
func (t *tree) list() []Process {
	entries, ok := readPS()
	if !ok {
		return nil
	}

	groupExists := t.groupExists()
	var found []psEntry
	others := map[int][]psEntry{} // by parent
	for _, e := range entries {
		isMainOrMember := groupExists && (e.Pid == t.pid || e.group == t.pid)
		if isMainOrMember || slices.ContainsFunc(t.known, e.isSame) {
			found = append(found, e)
		} else {
			others[e.parent] = append(others[e.parent], e)
		}
	}

	var all []Process
	for i := 0; i < len(found); i++ { // found grows by each process's children
		p := found[i].Process
		p.session = sessionOf(p.Pid)
		all = append(all, p)
		found = append(found, others[p.Pid]...)
	}

	t.known = found
	return all
}

// remains reports whether a process of the command is known to exist. It does not run ps, because the
// guard calls it at every poll.
func (t *tree) remains() bool {
	t.known = slices.DeleteFunc(t.known, func(e psEntry) bool { return !exists(e.Pid) })
	return t.groupExists() || len(t.known) > 0
}

// pause sends SIGSTOP to the command's process group, or to the main process if that group is shared. A
// script could otherwise start a command while ps runs, and that command would become an unknown orphan.
func (t *tree) pause() {
	if t.groupExists() {
		_ = syscall.Kill(t.groupTarget(), syscall.SIGSTOP)
	}
}

// A psEntry is what ps reports about a process.
type psEntry struct {
	Process
	started string // distinguishes processes that have had the same ID
}

func (e psEntry) isSame(other psEntry) bool { return e.Pid == other.Pid && e.started == other.started }

// readPS returns the live processes of the system, or false if ps fails.
func readPS() (all []psEntry, ok bool) {
	ctx, cancel := context.WithTimeout(context.Background(), psTimeout)
	defer cancel()

	ps := exec.CommandContext(ctx, "/bin/ps", "-A", "-o", "pid=", "-o", "ppid=", "-o", "pgid=", "-o", "stat=", "-o", "lstart=", "-o", "ucomm=")
	ps.Env = []string{"LC_ALL=C"} // for the format of lstart
	out, err := ps.Output()
	wasReaped := errors.Is(err, syscall.ECHILD) // reap has taken the exit status
	if ctx.Err() != nil || err != nil && !wasReaped {
		return nil, false
	}

	for line := range strings.Lines(string(out)) {
		if e, isLive := parsePSLine(line); isLive {
			all = append(all, e)
		}
	}
	return all, len(all) > 0
}

// parsePSLine parses a line such as "812 1 809 S+ Tue Jun 30 02:00:00 2026 sh". It returns false for a
// zombie or an invalid line.
func parsePSLine(line string) (e psEntry, isLive bool) {
	const startField, programField = 4, 9
	fields := strings.Fields(line)

	var state string
	if _, err := fmt.Sscan(line, &e.Pid, &e.parent, &e.group, &state); err != nil || len(fields) < programField {
		return e, false
	}

	e.started = strings.Join(fields[startField:programField], " ")
	e.Program = cmp.Or(firstWord.FindString(strings.Join(fields[programField:], " ")), unknownProgram)
	return e, !strings.HasPrefix(state, "Z")
}
