package bridge

import "github.com/quorumlock/redlock/node"

// Park is like r.Park, but also shows the client the reply that makes r wait. A caller that gives up
// before r is answered can then name the holder.
func Park(r *node.Request, reply node.Answer) {
	if to, ok := r.To.(interface{ Parked(node.Answer) }); ok {
		to.Parked(reply)
	}
	r.Park()
}
