package plancheck

import (
	"fmt"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/check"
)

// RevivedLocks finds tokens that a client held again after a release, a loss or their expiry, and
// tokens that were granted twice.
func (x *Checker) RevivedLocks() (all check.Findings) {
	for i := range x.Revivals {
		r := &x.Revivals[i]
		all.Add(check.Finding{
			Check: check.CheckOverlap, Name: r.Name, From: r.From, To: r.To, Clients: []int{r.Client}, Tokens: []string{r.Token},
			Text: fmt.Sprintf("token %s of %s %s", check.ShortToken(r.Token), history.Owner(r.Client), displayed(r.Text)),
		})
	}
	return all
}
