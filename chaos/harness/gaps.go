package harness

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/quorumlock/redlock/chaos/internal/engine/humanize"
)

// gaps collects the features that a lock tried to use and the embedded backend lacks.
type gaps struct {
	mu       sync.Mutex
	abort    context.CancelCauseFunc // guarded by mu: cancels the run; nil until watch is called
	optional []string                // guarded by mu
}

const maxOptionalGaps = 5

// Add records a missing optional feature, or aborts the run if the feature is required.
func (g *gaps) Add(feature string, optional bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	switch {
	case !optional && g.abort != nil:
		g.abort(fmt.Errorf("the embedded backend lacks %s; use -backend process", feature))
	case optional && len(g.optional) < maxOptionalGaps && !slices.Contains(g.optional, feature):
		g.optional = append(g.optional, feature)
	}
}

// watch returns a context that ends when the lock needs a feature that the backend lacks. Any
// verdict would then be about the backend instead of the lock.
func (g *gaps) watch(ctx context.Context) (_ context.Context, stop func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	g.mu.Lock()
	defer g.mu.Unlock()
	g.abort = cancel
	return ctx, func() { cancel(nil) }
}

// optionalAdvice names the optional features that the lock tried, or returns "".
func (g *gaps) optionalAdvice() string {
	g.mu.Lock()
	defer g.mu.Unlock()
	if len(g.optional) == 0 {
		return ""
	}
	return "the embedded backend lacks " + humanize.Listed(g.optional) + ", so try -backend process"
}
