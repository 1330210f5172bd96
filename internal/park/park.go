// Package park lets the nodes of this module tell the client more about a parked request than the
// contract of package node requires.
package park

import "github.com/quorumlock/redlock/node"

// WithReply is like r.Park, but also shows the client the reply that makes r wait. A caller that
// gives up before r is answered can then name the holder.
func WithReply(r *node.Request, reply node.Answer) {
	if to, ok := r.To.(interface{ Parked(node.Answer) }); ok {
		to.Parked(reply)
	}
	r.Park()
}
