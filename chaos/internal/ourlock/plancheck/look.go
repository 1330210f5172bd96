package plancheck

import (
	"fmt"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/check"
)

// Looks finds validity checks that reported a lock as held after it had expired. A client makes
// such a check before every read and write of the store. The result must be correct in real time
// too, even if timers fire late, because the lock reads the clock. [check.Index.Store] covers
// what a client does after a successful check.
func (x *Checker) Looks() (wrong check.Findings) {
	for i := range x.Events {
		e := &x.Events[i]
		if e.Kind != history.Read && e.Kind != history.Write || e.Looked == 0 {
			continue
		}
		end, passed := x.ends().hasExpired(e, e.Looked, x.Margin)
		if !passed {
			continue
		}
		wrong.Add(check.Finding{
			Check: CheckLook, Name: e.Name, From: min(end, e.Looked), To: e.Looked, Clients: []int{e.Client}, Tokens: []string{e.Token},
			Text: fmt.Sprintf("%s checked its lock %q (token %s) at %v and was told that it held it, but it expires at %v and counts as lost %v earlier",
				history.Owner(e.Client), e.Name, check.ShortToken(e.Token), e.Looked, end, x.Margin),
		})
	}
	return wrong
}
