package doctor

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"github.com/quorumlock/redlock/cmd/redlock/internal/display"
	"github.com/quorumlock/redlock/internal/redis/redisnode"
)

// A gap records why a fact could not be read.
type gap struct {
	right string // the ACL rule for the command that reads the fact, such as "+config|get"
	err   error
}

// isHidden reports whether the server withholds the fact from every user.
func (g gap) isHidden() bool { return errors.Is(g.err, errOmitted) || isDisabled(g.err) }

// commandName turns an ACL rule such as "+config|get" into "CONFIG GET".
func commandName(right string) string {
	return strings.ToUpper(strings.ReplaceAll(strings.TrimPrefix(right, "+"), "|", " "))
}

// factLabels name the facts that are not INFO fields or configuration parameters.
var factLabels = map[string]string{
	"clock":        "the clock",
	"counters":     "the fencing counters",
	"door":         "whether a password is required",
	"keys":         "the keys under the prefix",
	"latencystats": "command latencies",
	"power":        "the lock user's ACL",
	"probes":       "the probe keys",
	"replay":       "the ACL of the user default",
	"runs":         "the run_id of each connection",
	"tracking":     "whether it tracks keys",
	"uptime":       "the uptime",
	"writes":       "write latency",
}

// unchecked returns a finding for each reason why checks could not run, or ran only in part.
func unchecked(f *fleet) []finding {
	var found []finding
	for _, m := range f.answering() {
		if m.isSentinel() { // it lacks most facts, and the mode check reports it
			continue
		}
		for _, x := range m.gapFindings(f.enabled()) {
			found = addNode(found, x, m.name)
		}
	}
	return found
}

func (m *master) gapFindings(enabled []check) []finding {
	var found []finding
	for _, c := range enabled {
		for _, fact := range m.missing(c.facts()) {
			x, ok := m.explain(fact)
			if !ok {
				continue
			}
			i := slices.IndexFunc(found, func(y finding) bool { return y.Text == x.Text })
			if i < 0 {
				i, found = len(found), append(found, x)
			}
			found[i].Checks = unique(append(found[i].Checks, c.id))
			found[i].Hidden = unique(append(found[i].Hidden, x.Hidden...))
		}
	}
	for i := range found {
		x := &found[i]
		if len(x.Hidden) > 0 {
			x.Text = "the server hides " + strings.Join(x.Hidden, ", ") + " (" + x.Text + ")"
		}
		if slices.Contains(x.Checks, "fsync") {
			x.Fix += " Unless appendfsync is always, " + useGuard + "."
		}
		x.Text += "; incomplete checks: " + strings.Join(x.Checks, ", ")
	}
	return found
}

// explain returns a finding whose text is the reason why fact is missing. It returns false if
// another finding already reports the cause.
func (m *master) explain(fact string) (finding, bool) {
	g := m.unread[fact]
	x := finding{ID: "unread", Level: unknown, See: "Errors and alerts",
		Fix: "Check the connection and the credentials of -doctor-user, then run doctor again."}
	switch {
	case redisnode.IsKeyDenied(g.err):
		x.Text, x.See = "the user may not read the keys of this -prefix", "An ACL"
		x.Fix = "Pass the -prefix of your clients. If it is correct, grant the user access to its keys."
	case isDenial(g.err):
		x.Text, x.See = "the user lacks the permission "+g.right, "An ACL"
		x.Fix = "Grant the permission, or pass a user that has it with -doctor-user. " +
			"A managed service may forbid it; in that case check the settings in the provider's console."
	case g.isHidden():
		x = finding{ID: "hidden", Level: warn, See: "Settings of a node",
			Text:   commandName(g.right) + ": " + display.Text(m.errorText(g.err)),
			Hidden: []string{cmp.Or(factLabels[fact], strings.TrimPrefix(fact, "config "))},
			Fix:    "Check each hidden item in the provider's console or the server's configuration."}
	case errors.Is(g.err, errScanLimit):
		x.Text, x.See = g.err.Error(), "Settings of a node"
		x.Fix = "Pass a -connect-timeout of several minutes, which raises the limit, or run doctor closer to the node."
	case m.refused != "":
		return finding{}, false // the node also rejects writes, which is a finding of its own
	case g.err == nil:
		x.Text = fact + " was not read"
	default:
		x.Text = "a read failed (" + display.Text(m.errorText(g.err)) + ")"
	}
	return x, true
}

func unique(s []string) []string {
	var once []string
	for _, x := range s {
		if !slices.Contains(once, x) {
			once = append(once, x)
		}
	}
	return once
}
