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
