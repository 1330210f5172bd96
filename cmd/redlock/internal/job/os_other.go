//go:build unix && !linux

package job

import (
	"syscall"
	"time"
)

// Missing says what a guard does not do on this system.
const Missing = "processes that leave the job's process group are not stopped, the deadline follows the wall clock, and the job keeps running if both redlock and its guard are killed"

// Now returns the time of day: no other clock of package time is that of all processes.
func Now() time.Duration { return time.Duration(time.Now().UnixNano()) }

func adoptOrphans() {}

func setProcessName(string) {}

func raisePriority() { _ = syscall.Setpriority(syscall.PRIO_PROCESS, 0, -20) }

func attributes(group int) *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pgid: group}
}

// descendants returns the process, which stands for its group, while there is any of it.
func descendants(pid int, _ []int) []Process {
	if pid == 0 || syscall.Kill(-pid, 0) != nil {
		return nil
	}
	return []Process{{Pid: pid, Command: "its process group", group: pid}}
}

func children(int) []int { return nil }
