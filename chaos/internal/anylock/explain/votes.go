package explain

import (
	"fmt"
	"slices"
	"strings"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/humanize"
)

// votes sorts the nodes by their part in one call. The reply of a script can mean anything, so a node
// that executed the call's last command has agreed unless it refused a SET NX. The count of such
// nodes is thus an upper bound.
type votes struct {
	agreed, refused, unreached []int
	last                       map[int]*command // by node
}

// votesLocked returns the votes for a client's call.
func (t *Transcript) votesLocked(client int, call history.Span, nodes int) votes {
	v := votes{last: map[int]*command{}}
	for _, c := range t.sentByLocked(client, call) {
		// After a stall, a request of an earlier attempt can arrive during this call. That request has another
		// value, so its reply does not replace the node's vote.
		if set := v.last[c.node]; set != nil && set.didSet() && !c.hasArgument(set.value()) {
			continue
		}
		v.last[c.node] = c
	}

	for node := 1; node <= nodes; node++ {
		switch c := v.last[node]; {
		case c == nil || !c.executed:
			v.unreached = append(v.unreached, node)
		case c.isSetNX() && !c.didSet():
			v.refused = append(v.refused, node)
		default:
			v.agreed = append(v.agreed, node)
		}
	}
	return v
}

// String returns a text such as "only 2 of 5 nodes agreed (nodes 3-5 refused)".
func (v votes) String() string {
	var others []string
	if len(v.refused) > 0 {
		others = append(others, nodeList(v.refused)+" refused")
	}
	if len(v.unreached) > 0 {
		others = append(others, "its requests did not reach "+nodeList(v.unreached))
	}
	all := len(v.agreed) + len(v.refused) + len(v.unreached)
	return fmt.Sprintf("only %d of %d nodes agreed (%s)", len(v.agreed), all, strings.Join(others, ", and "))
}

// isSetNX reports whether the command sets a key only if the key does not exist.
func (c *command) isSetNX() bool {
	return c.name == "SETNX" || c.name == "SET" && c.hasOption("NX")
}

// hasOption reports whether the command has the option, which must be given in upper case.
func (c *command) hasOption(option string) bool {
	return slices.Contains(strings.Fields(strings.ToUpper(c.args)), option)
}

// didSet reports whether the command is a SET NX that has set its key.
func (c *command) didSet() bool { return c.isSetNX() && (c.result() == "OK" || c.result() == "1") }

// value returns the value that a SET has stored.
func (c *command) value() string {
	value, _, _ := strings.Cut(strings.TrimPrefix(c.args, " "+c.key+" "), " ")
	return value
}

// uncheckedEffect returns "deleted" or "overwrote" if the command did that to the key of an acquisition,
// without reading the key's value. Otherwise it returns "".
func (c *command) uncheckedEffect(acquisition *command) string {
	name := c.name
	if c.script != nil && len(c.script.calls) == 1 {
		name = c.script.calls[0]
	}

	switch {
	case !acquisition.hasArgument(c.key):
		return ""
	case (name == "DEL" || name == "UNLINK") && c.result() == "1":
		return "deleted"
	case c.isPlainSet() && c.result() == "OK" && !acquisition.isPlainSet(): // otherwise every acquisition overwrites
		return "overwrote"
	}
	return ""
}

func (c *command) isPlainSet() bool { return c.name == "SET" && !c.isSetNX() }

func nodeList(nodes []int) string { return humanize.Numbered("node", nodes) }
