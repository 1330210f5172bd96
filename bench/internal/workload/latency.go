package workload

import (
	"bytes"
	"io"
	"net"
	"time"
)

// latency is the round-trip time of a simulated connection.
const latency = time.Nanosecond

// maxDelayed is the number of reads from a server that can be in transit without blocking the server.
const maxDelayed = 1024

// delayReplies returns a connection to server on which writes take no simulated time, and each reply
// takes exactly latency.
//
// A client skips the commands that it has not written when a quorum refuses an attempt. Simulated time
// advances only when all goroutines are blocked, so the delay lets the client write to every node first.
// Sleeping in Write or Read would not suffice: a command could then wait behind another command on only
// some nodes, depending on how the scheduler had batched them.
func delayReplies(server net.Conn) net.Conn {
	client, relay := net.Pipe()
	replies := make(delayLine, maxDelayed)

	// Each goroutine ends at the first error, and closes its destination to pass that error on.
	go func() {
		defer server.Close()
		_, _ = io.Copy(server, relay)
	}()
	go func() {
		defer close(replies)
		_, _ = io.Copy(replies, server)
	}()
	go func() {
		defer relay.Close()
		replies.deliver(relay)
	}()
	return client
}

// A delayLine holds written bytes until they are due.
type delayLine chan packet

type packet struct {
	data []byte
	due  time.Time
}

func (l delayLine) Write(b []byte) (int, error) {
	l <- packet{data: bytes.Clone(b), due: time.Now().Add(latency)}
	return len(b), nil
}

// deliver writes each packet to w when it is due, until l is closed. It discards the packets that w
// refuses, so that Write cannot block forever.
func (l delayLine) deliver(w io.Writer) {
	for p := range l {
		time.Sleep(time.Until(p.due))
		_, _ = w.Write(p.data)
	}
}
