package relay

import (
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// newSleep returns a function with which one goroutine can sleep for a positive duration.
// It uses a timerfd because Go's timers fire up to 1 ms late on an idle Linux process.
func newSleep() (func(time.Duration) error, error) {
	fd, err := unix.TimerfdCreate(unix.CLOCK_MONOTONIC, unix.TFD_NONBLOCK|unix.TFD_CLOEXEC)
	if err != nil {
		return nil, os.NewSyscallError("timerfd_create", err)
	}
	timer := os.NewFile(uintptr(fd), "timerfd")
	return func(d time.Duration) error {
		spec := unix.ItimerSpec{Value: unix.NsecToTimespec(d.Nanoseconds())}
		if err := unix.TimerfdSettime(fd, 0, &spec, nil); err != nil {
			return os.NewSyscallError("timerfd_settime", err)
		}
		var expirations [8]byte
		_, err := timer.Read(expirations[:])
		return err
	}, nil
}
