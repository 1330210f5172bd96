package plan

import (
	"fmt"
	"io"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"
)

func (p *plan) print(w io.Writer) error {
	s, t := p.settings, tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintf(t, "node timeout %v: 3 times the tail write latency of %v (limits: 5ms to 1s)", p.NodeTimeout, s.rtt.most)
	if p.NodeTimeout > millis(50*time.Millisecond) {
		fmt.Fprint(t, "; typical values are 5ms to 50ms")
	}
	fmt.Fprintf(t, "\nrestart guard %v: after a majority of nodes restarts, no lock is granted for up to %v", p.Guard, p.GuardWait)
	fmt.Fprint(t, "\n\n\tGo library\tredlock run\n")
	row := func(what string, value func(lease) any) {
		fmt.Fprintf(t, "%s\t%v\t%v\n", what, value(p.Library), value(p.Run))
	}
	row("TTL (longest wait after a crash)", func(l lease) any { return l.TTL })
	row("longest total outage survived", func(l lease) any { return millis(time.Duration(l.Survives).Truncate(100 * time.Millisecond)) })
	row("extensions for a "+short(s.job.usual)+" job", func(l lease) any { return l.Extensions })
	if s.job.most > s.job.usual {
		row("extensions for a "+short(s.job.most)+" job", func(l lease) any { return l.Longest })
	}
	if p.Fixed > 0 {
		fmt.Fprintf(t, "TTL without extensions\t%v", p.Fixed)
		if p.Fixed > p.Guard {
			fmt.Fprint(t, " (needs a restart guard as long)")
		}
		fmt.Fprintln(t)
	}
	fmt.Fprintf(t, "\nnodes\tdowntime (minutes/year)\tcommands per %s job\tcommands per day\n", short(s.job.usual))
	for _, f := range p.Fleets {
		fmt.Fprintf(t, "%d\t%.4g\t%d\t%d\n", f.Nodes, f.Down, f.Commands, f.Daily)
	}
	fmt.Fprintf(t, `
options := &redlock.Options{NodeTimeout: %s, RestartGuard: %s}
err = client.Do(ctx, "NAME", %s, work)

redlock run -ttl %v -grace %s -node-timeout %v -restart-guard %v NAME COMMAND
`, inGo(p.NodeTimeout), inGo(p.Guard), inGo(p.Library.TTL), p.Run.TTL, short(s.grace), p.NodeTimeout, p.Guard)
	return t.Flush()
}

// short returns a duration without the zeros at its end.
func short(d time.Duration) string {
	text := d.String()
	if strings.HasSuffix(text, "m0s") {
		text = strings.TrimSuffix(text, "0s")
	}
	if strings.HasSuffix(text, "h0m") {
		text = strings.TrimSuffix(text, "0m")
	}
	return text
}

// inGo returns a duration as a Go expression.
func inGo(m millis) string {
	if d := time.Duration(m); d%time.Second == 0 {
		return fmt.Sprintf("%d*time.Second", d/time.Second)
	}
	return fmt.Sprintf("%d*time.Millisecond", time.Duration(m).Milliseconds())
}

// millis is a duration that is a number of milliseconds in JSON.
type millis time.Duration

func (m millis) String() string { return short(time.Duration(m)) }

// MarshalJSON implements json.Marshaler.
func (m millis) MarshalJSON() ([]byte, error) {
	return strconv.AppendInt(nil, time.Duration(m).Milliseconds(), 10), nil
}
