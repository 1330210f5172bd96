package redlocktest

// Keys returns the number of keys in memory, including expired keys.
func Keys(n *Node) int {
	n.mu.Lock()
	defer n.mu.Unlock()
	return len(n.keys)
}

// Open returns how many requests have a timer.
func Open(n *Node) int {
	n.mu.Lock()
	defer n.mu.Unlock()
	return len(n.open)
}

// Watches returns the size of the node's state for tracking.
func Watches(n *Node) int {
	n.mu.Lock()
	defer n.mu.Unlock()
	return len(n.watches) + len(n.unread) + len(n.unsent) + len(n.arrived) + len(n.accepted)
}
