package redisnode

import "time"

// In a CPU-bound process, a goroutine that wakes up or yields waits behind every busy goroutine,
// for a time slice of 10 ms each. The caller is running already, so it writes its request directly
// instead of waking the writer. Any other process is faster with the writer, which writes to the
// nodes in parallel and combines concurrent requests in one system call.

const (
	// A process counts as CPU-bound if a request has waited more than slowWriter for the writer,
	// with at most fewQueued requests in the queue. A longer queue means that the callers themselves
	// keep the CPUs busy, and they are faster in batches.
	slowWriter = 10 * time.Millisecond
	fewQueued  = 16

	// busyFor is the number of requests for which that finding holds. The writer then takes over
	// and measures again. It is a count instead of a duration, so that it ends quickly under load,
	// but lasts for a job that only extends its lock now and then.
	busyFor = 64
)

// detectBusyLocked is called whenever the writer runs. A request that has waited for a dial or a
// PING can make an idle process look CPU-bound, which only costs busyFor unbatched writes.
func (c *conn) detectBusyLocked(now time.Time) {
	queued := c.sender.queue.all()
	if len(queued) == 0 || len(queued) > fewQueued {
		return
	}
	if now.Sub(queued[0].start) > slowWriter {
		c.busyRequests = busyFor
	}
}

// isBusyLocked reports whether the process counts as CPU-bound.
func (c *conn) isBusyLocked() bool { return c.busyRequests > 0 }

// chooseDirectLocked counts a new request, and reports whether its caller should write it.
func (c *conn) chooseDirectLocked() bool {
	if !c.isBusyLocked() {
		return false
	}
	c.busyRequests--
	return c.tryWrite != nil && !c.writing
}

// writeDirect writes a batch without blocking. If the socket does not take all of it, a new
// goroutine writes the rest, or meets the socket's error and fails the connection.
func (c *conn) writeDirect(batch []byte) {
	if n := c.tryWrite(batch); n < len(batch) {
		go c.write(batch[n:])
		return
	}
	c.endWrite()
}
