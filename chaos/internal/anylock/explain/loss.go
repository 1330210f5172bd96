package explain

import (
	"fmt"
	"strings"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/humanize"
	"github.com/quorumlock/redlock/chaos/internal/engine/liveness"
	"github.com/quorumlock/redlock/chaos/internal/engine/report"
)

// Loss explains how a holder lost its lock. The run must be over.
func Loss(run *history.Intervals, t *Transcript, loss liveness.Loss) *report.Explanation {
	t.mu.Lock()
	defer t.mu.Unlock()
	holder := history.Owner(loss.Client)
	v := &violation{Intervals: run, transcript: t, Span: loss.Span, clients: []int{loss.Client}, title: holder + " has lost the lock"}
	var text strings.Builder
	fmt.Fprintf(&text, "%s lost the lock %s after it had acquired it; the TTL is %s.", holder, humanize.Length(loss.Length()), humanize.Length(v.MaxTTL))
	if extend := v.lastExtend(loss.Token); extend != nil && extend.Class != history.OK {
		fmt.Fprintf(&text, " Its last Extend failed with %q.%s", humanize.Clean(extend.Text), v.sentIn(extend))
	}
	text.WriteString(v.faultSummary())
	text.WriteString(" A holder must extend its lock in time. A failed extension must leave the remaining validity intact, so that it can be retried.")
	return v.explanation(text.String())
}
