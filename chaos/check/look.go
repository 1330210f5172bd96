package check

import (
	"fmt"

	"github.com/quorumlock/redlock/chaos/history"
)

// Looks finds clients that looked at their lock after its end, and were told that they still
// held it. Every read and write of the store comes after such a look. In real time, too, the
// lock's own answer must be right, whatever timers are late: it reads the clock. What the client
// does after a look in time is another matter: see Store.
func Looks(h *history.History) Findings { return newIndex(h).looks(newIndex(h).ends()) }

func (x *index) looks(ends *ends) (wrong Findings) {
	for i := range x.Events {
		e := &x.Events[i]
		if e.Kind != history.Read && e.Kind != history.Write || e.Looked == 0 {
			continue
		}
		end, passed := ends.passed(e, e.Looked, x.Margin)
		if !passed {
			continue
		}
		wrong.add(func() Finding {
			return Finding{
				Check: CheckLook, Name: e.Name, From: min(end, e.Looked), To: e.Looked, Clients: []int{e.Client}, Tokens: []string{e.Token},
				Text: fmt.Sprintf("%s checked its lock %q (token %s) at %v and was told that it held it, but it expires at %v and counts as lost %v earlier",
					history.Owner(e.Client), e.Name, short(e.Token), e.Looked, end, x.Margin),
			}
		})
	}
	return wrong
}
