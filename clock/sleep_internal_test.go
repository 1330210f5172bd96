package clock

import (
	"testing"
	"time"
)

// A fakeMac has the clocks of macOS. Its monotonic clock stops during sleep, and setting its
// wall clock shifts the boot time.
type fakeMac struct {
	boot, wall time.Time
	monotonic  time.Duration
	broken     bool   // sysctl fails
	interrupt  func() // runs once, just before the wall clock is read
}

func (f *fakeMac) run(d time.Duration)     { f.wall, f.monotonic = f.wall.Add(d), f.monotonic+d }
func (f *fakeMac) sleep(d time.Duration)   { f.wall = f.wall.Add(d) }
func (f *fakeMac) setWall(d time.Duration) { f.wall, f.boot = f.wall.Add(d), f.boot.Add(d) }

func (f *fakeMac) meter() *sleepMeter {
	return &sleepMeter{
		bootTime:  func() (time.Time, bool) { return f.boot, !f.broken },
		monotonic: func() time.Duration { return f.monotonic },
		wall: func() time.Time {
			if interrupt := f.interrupt; interrupt != nil {
				f.interrupt = nil
				interrupt()
			}
			return f.wall
		},
	}
}

func TestSleepMeterCountsOnlySleep(t *testing.T) {
	for name, event := range map[string]func(*fakeMac){
		"running":                   func(f *fakeMac) { f.run(time.Hour) },
		"wall clock set forward":    func(f *fakeMac) { f.setWall(time.Hour) },
		"wall clock set back":       func(f *fakeMac) { f.setWall(-time.Hour) },
		"wall clock set in reading": func(f *fakeMac) { f.interrupt = func() { f.setWall(time.Hour) } },
		"paused in reading":         func(f *fakeMac) { f.interrupt = func() { f.run(time.Hour) } },
		"wall clock slowed by NTP":  func(f *fakeMac) { f.run(240 * time.Hour); f.monotonic += 20 * time.Second },
		"sysctl fails":              func(f *fakeMac) { f.broken = true },
	} {
		t.Run(name, func(t *testing.T) {
			f := &fakeMac{boot: time.Unix(1e9, 0), wall: time.Unix(1e9+5000, 0)}
			m := f.meter()
			expect := func(want time.Duration) {
				t.Helper()
				if got := m.total(); (got - want).Abs() > 10*time.Microsecond {
					t.Fatalf("slept %v, want %v", got, want)
				}
			}
			expect(0)
			for i := range time.Duration(2) {
				event(f)
				expect(i * 10 * time.Second)
				f.broken = false
				f.sleep(10 * time.Second)
				expect((i + 1) * 10 * time.Second)
			}
		})
	}
}

func TestParseTimevalAcceptsATruncatedPadding(t *testing.T) {
	b := []byte{0x00, 0xca, 0x9a, 0x3b, 0, 0, 0, 0, 0x20, 0xa1, 0x07, 0, 0, 0, 0}
	if got, ok := parseTimeval(b); !ok || !got.Equal(time.Unix(1e9, 5e8)) {
		t.Errorf("got %v, %v", got, ok)
	}
	if _, ok := parseTimeval(b[:11]); ok {
		t.Error("accepted 11 bytes")
	}
}
