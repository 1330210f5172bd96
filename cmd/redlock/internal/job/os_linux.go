package job

import (
	"bytes"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
	"unsafe"
)

// Numbers of clock_gettime(2) and prctl(2).
const (
	clockBoottime     = 7
	setChildSubreaper = 36
)

// Missing says what a guard does not do on this system.
const Missing = ""

// Now returns the time since the machine was started, suspends included. All its processes
// have the same.
func Now() time.Duration {
	var t syscall.Timespec
	_, _, _ = syscall.Syscall(syscall.SYS_CLOCK_GETTIME, clockBoottime, uintptr(unsafe.Pointer(&t)), 0)
	return time.Duration(t.Nano())
}

// adoptOrphans makes this process the parent of descendants whose own parent ends.
func adoptOrphans() {
	_, _, _ = syscall.Syscall(syscall.SYS_PRCTL, setChildSubreaper, 1, 0)
}

// setProcessName changes what ps and pkill call this process.
func setProcessName(name string) { _ = os.WriteFile("/proc/self/comm", []byte(name), 0) }

// raisePriority gives this process its time also on a machine that is too busy, where the system
// allows that, as it does for root. Each thread has a priority of its own, and hands it on to
// those that it starts.
func raisePriority() {
	// A thread started during a scan can inherit the old priority, so scan until none is new.
	for seen := 0; ; {
		threads, _ := os.ReadDir("/proc/self/task")
		if len(threads) <= seen {
			return
		}
		seen = len(threads)
		for _, t := range threads {
			id, _ := strconv.Atoi(t.Name())
			_ = syscall.Setpriority(syscall.PRIO_PROCESS, id, -20)
		}
	}
}

// attributes are those of a command in a process group. If the guard dies, the kernel kills
// the command's own process.
func attributes(group int) *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pgid: group, Pdeathsig: syscall.SIGKILL}
}

// descendants returns the processes that come from this one, but for some children and
// theirs.
func descendants(_ int, except []int) (all []Process) {
	// A process that ends during the look leaves its children to this one, which must look
	// again then, or it would miss them.
	for range 10 {
		first := children(os.Getpid())
		all = processTrees(slices.DeleteFunc(slices.Clone(first), func(pid int) bool { return slices.Contains(except, pid) }))
		if slices.Equal(first, children(os.Getpid())) {
			break
		}
	}
	return all
}

// processTrees returns those of the processes that have not ended, and what comes from them.
func processTrees(pids []int) (all []Process) {
	for len(pids) > 0 {
		pid := pids[0]
		pids = append(pids[1:], children(pid)...)
		if p, ok := processOf(pid); ok {
			all = append(all, p)
		}
	}
	return all
}

// processOf returns a process that has not ended.
func processOf(pid int) (Process, bool) {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	// "PID (NAME) STATE PARENT GROUP ...", and 15 fields later the number of threads. The
	// first thread may end before the others: then it is a zombie.
	fields := strings.Fields(string(stat[bytes.LastIndexByte(stat, ')')+1:]))
	if err != nil || len(fields) < 18 || fields[0] == "Z" && fields[17] <= "1" {
		return Process{}, false
	}
	line, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid))
	group, _ := strconv.Atoi(fields[2])
	return Process{Pid: pid, Command: strings.TrimSpace(strings.ReplaceAll(string(line), "\x00", " ")), group: group}, true
}

// children returns the processes that a process has started or adopted.
func children(pid int) (all []int) {
	threads, _ := os.ReadDir(fmt.Sprintf("/proc/%d/task", pid))
	for _, t := range threads {
		line, _ := os.ReadFile(fmt.Sprintf("/proc/%d/task/%s/children", pid, t.Name()))
		for _, word := range strings.Fields(string(line)) {
			if child, err := strconv.Atoi(word); err == nil {
				all = append(all, child)
			}
		}
	}
	return all
}
