package redlock

// A latch is a channel that is closed once. It allocates only if somebody waits for it, which is rare.
// It is not safe for concurrent use.
type latch struct{ ch chan struct{} }

var closedChannel = make(chan struct{})

func init() { close(closedChannel) }

// opened returns a channel that is closed by open.
func (l *latch) opened() <-chan struct{} {
	if l.ch == nil {
		l.ch = make(chan struct{})
	}
	return l.ch
}

// open must be called at most once.
func (l *latch) open() {
	if l.ch == nil {
		l.ch = closedChannel
	} else {
		close(l.ch)
	}
}
