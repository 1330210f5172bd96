package status

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/quorumlock/redlock/cmd/redlock/internal/display"
	"github.com/quorumlock/redlock/cmd/redlock/internal/textfile"
)

// metrics returns the content of -metrics-file. Every series names a job, even those about nodes, so
// that the files of several invocations can share a directory.
func (r report) metrics(prefix string, now time.Time) string {
	var healthLines, stateLines, nodeLines, timeLines strings.Builder
	for _, j := range r.Jobs {
		labels := fmt.Sprintf(`lock="%s",prefix="%s"`, textfile.Label(display.Text(j.Name)), textfile.Label(prefix))
		fmt.Fprintf(&healthLines, "redlock_job_healthy{%s} %d\n", labels, oneIf(j.Health == healthy))
		fmt.Fprintf(&stateLines, "redlock_job_state{%s,state=%q} 1\n", labels, cmp.Or(j.decisive.State, "none"))
		for _, n := range r.Nodes {
			fmt.Fprintf(&nodeLines, "redlock_job_node_up{%s,node=\"%s\"} %d\n", labels, textfile.Label(n.Node), oneIf(n.Up))
		}
		fmt.Fprintf(&timeLines, "redlock_job_checked_timestamp_seconds{%s} %d\n", labels, now.Unix())
	}
	return gauge("redlock_job_healthy", "1 if the job is healthy, 0 if it is failing or unknown.", healthLines.String()) +
		gauge("redlock_job_state", "State of the period that decides the job's health.", stateLines.String()) +
		gauge("redlock_job_node_up", "1 if the node answered every read of redlock status, otherwise 0.", nodeLines.String()) +
		gauge("redlock_job_checked_timestamp_seconds", "When redlock status checked the job.", timeLines.String())
}

func gauge(name, help, samples string) string {
	return fmt.Sprintf("# HELP %s %s\n# TYPE %s gauge\n%s", name, help, name, samples)
}

func oneIf(condition bool) int {
	if condition {
		return 1
	}
	return 0
}
