//go:build !linux

package relay

import "time"

// newSleep returns a function that sleeps on a runtime timer.
func newSleep() (func(time.Duration) error, error) {
	return func(d time.Duration) error {
		time.Sleep(d)
		return nil
	}, nil
}
