package report

import (
	"fmt"
	"io"
	"os"
	"sync"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/humanize"
)

// A Status is the progress of a run.
type Status struct {
	Done, Total int    // Total is 0 if unknown
	Unit        string // unit of Done and Total, such as "schedules" or "s"
	Grants      int
	Faults      int
	Overlaps    int
	Now         history.Use // current resource usage; zero if unknown

	// Unchecked means that the history has not been checked yet, so Overlaps is not shown.
	Unchecked bool
}

// plainInterval is the interval between progress lines if the output is not a terminal.
const plainInterval = 10 * time.Second

// Terminal reports whether f is a terminal, on which a line can be replaced.
func Terminal(f *os.File) bool {
	info, err := f.Stat()
	return err == nil && info.Mode()&os.ModeCharDevice != 0 && os.Getenv("TERM") != "dumb"
}

// Progress prints the status of a run to w until stop is called, which prints it a last time. If
// live is set, Progress rewrites one line every second; otherwise it prints a line every ten
// seconds. It calls read from a separate goroutine, never concurrently. Write errors are ignored,
// because progress output must not stop a run.
func Progress(w io.Writer, live bool, read func() Status) (stop func()) {
	began, previous := time.Now(), ""
	print := func(last bool) {
		line := read().line(time.Since(began))
		switch {
		case !live && last && line == previous:
		case !live:
			_, _ = fmt.Fprintln(w, line)
			previous = line
		case last:
			_, _ = fmt.Fprint(w, "\r\x1b[K"+line+"\n")
		default:
			_, _ = fmt.Fprint(w, "\r\x1b[K"+line)
		}
	}
	every := plainInterval
	if live {
		every = time.Second
	}
	ended, printed := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(printed)
		ticks := time.NewTicker(every)
		defer ticks.Stop()
		for {
			select {
			case <-ticks.C:
				print(false)
			case <-ended:
				print(true)
				return
			}
		}
	}()
	var once sync.Once
	return func() {
		once.Do(func() { close(ended) })
		<-printed
	}
}

// line formats s. The parameter ran is the time since the run started.
func (s Status) line(ran time.Duration) string {
	line := humanize.Thousands(s.Done)
	if s.Total > 0 {
		line += " of " + humanize.Thousands(s.Total)
	}
	line += " " + s.Unit
	if s.Unit == "s" && s.Total > 0 && s.Done > s.Total { // Total does not include the recovery
		line = humanize.Thousands(s.Done) + " s, finishing"
	}
	// Omit the rate if progress is itself measured in seconds.
	if seconds := ran.Seconds(); s.Unit != "s" && seconds >= 1 && s.Done > 0 {
		rate := float64(s.Done) / seconds
		line += fmt.Sprintf(", %s/s", humanize.Digits(rate))
		if left := s.Total - s.Done; left > 0 {
			line += ", " + humanize.Length(time.Duration(float64(left)/rate*float64(time.Second)).Round(time.Second)) + " left"
		}
	}
	line = fmt.Sprintf("%s: %s, %s", line, humanize.Plural(s.Grants, "grant"), humanize.Plural(s.Faults, "fault"))
	if !s.Unchecked {
		line += ", " + humanize.Plural(s.Overlaps, "overlap")
	}
	if s.Now != (history.Use{}) {
		line += fmt.Sprintf("; %s, %s", megabytes(s.Now.Heap), humanize.Plural(s.Now.Goroutines, "goroutine"))
	}
	return line
}
