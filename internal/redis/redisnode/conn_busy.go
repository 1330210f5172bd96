package redisnode

import "time"

// In a CPU-bound process, a goroutine that wakes up or yields waits behind every busy goroutine,
// for a time slice of 10 ms each. The caller is running already, so it writes its request directly
// instead of waking the writer. Any other process is faster with the writer, which writes to the
// nodes in parallel and combines concurrent requests in one system call.

const (
	// A process counts as CPU-bound if its writer starts more than slowWriter after it was woken,
	// and finds at most fewQueued requests. A longer queue means that the callers themselves keep
	// the CPUs busy, and they are faster in batches.
	slowWriter = 10 * time.Millisecond
	fewQueued  = 16

	// busyFor is the number of requests for which the process then counts as CPU-bound. After that,
	// the writer takes over and is timed again. A count, unlike a duration, ends quickly under load,
	// but lasts for a job that only extends its lock now and then.
	busyFor = 64
)

// wakeWriterTimedLocked wakes the writer for a request, and records when it was first woken.
func (c *conn) wakeWriterTimedLocked() {
	if c.wokenAt.IsZero() {
		c.wokenAt = time.Now()
	}
	c.wakeWriter()
}

// detectBusyLocked marks the process as CPU-bound if the writer, its caller, was slow to start.
func (c *conn) detectBusyLocked(now time.Time) {
	wasSlow := !c.wokenAt.IsZero() && now.Sub(c.wokenAt) > slowWriter
	if wasSlow && c.sender.queue.len() <= fewQueued {
		c.busyRequests = busyFor
	}
	c.wokenAt = time.Time{}
}

// isBusyLocked reports whether the process counts as CPU-bound.
func (c *conn) isBusyLocked() bool { return c.busyRequests > 0 }

// chooseDirectLocked counts a new request, and reports whether its caller should write it.
func (c *conn) chooseDirectLocked() bool {
	if !c.isBusyLocked() {
		return false
	}
	c.busyRequests--
	return c.tryWrite != nil && !c.isWritingLocked()
}

// writeDirect writes a batch without blocking. If the socket does not take all of it, a new
// goroutine writes the rest, and fails the connection if that write returns an error.
func (c *conn) writeDirect(batch []byte) {
	if n := c.tryWrite(batch); n < len(batch) {
		go c.write(batch[n:])
		return
	}
	c.endWrite()
}

// The reader of a CPU-bound process is late too, because Go's network poller puts the goroutines that
// it wakes at the end of the global run queue. If SetReadDeadline wakes the reader instead, the reader
// runs as soon as the current goroutine blocks. Go does not document that order, but only speed depends
// on it: an early alarm never causes a timeout.

const (
	// The reader may have waited for a CPU if a round trip has taken longer than slowReply.
	slowReply = 10 * time.Millisecond

	// After a slow reply, the next hurryFor writes may wake the reader. One write would not be enough:
	// waking the reader makes the next reply fast, even if the process is still busy.
	hurryFor = 64
)

// hurryReaderLocked is called after a write. If replies have been slow, but the next reply has already
// arrived, as is common on loopback, it wakes the reader by moving the alarm to now.
func (c *conn) hurryReaderLocked(now time.Time) {
	if c.hedge.roundTrip > slowReply {
		c.hurriedWrites = hurryFor
	}
	if c.hurriedWrites == 0 {
		return
	}
	c.hurriedWrites--

	// With many calls in flight, the callers themselves keep the CPUs busy, and the reader is faster
	// if it reads their replies in batches.
	if c.inFlight.len() <= fewQueued && c.hasInput() {
		c.watchLocked(now)
	}
}
