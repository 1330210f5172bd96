package proxy

import (
	"bufio"
	"context"
	"net"
)

// deliverLate sends a parcel that is marked late over a new connection, and ignores other parcels.
// It must be called from a goroutine that Close waits for.
func (p *Proxy) deliverLate(out parcel) {
	if !out.late {
		return
	}
	p.work.Go(func() {
		defer p.kept.Add(-1)
		if !out.wait(p.ctx.Done()) {
			return
		}
		conn, err := p.dial(p.ctx)
		if err != nil {
			return // the server is down, so the request is lost
		}
		defer conn.Close()
		defer context.AfterFunc(p.ctx, func() { _ = conn.Close() })()
		var requests [][]byte
		for _, q := range out.setup {
			requests = append(requests, q.raw)
		}
		deliverTo(conn, append(requests, out.raw))
	})
}

// deliverTo sends the requests and waits for the replies. It writes all requests first, so that a
// paused server has received them all when it resumes.
func deliverTo(conn net.Conn, requests [][]byte) {
	buffers := net.Buffers(requests)
	if _, err := buffers.WriteTo(conn); err != nil {
		return
	}
	r := bufio.NewReader(conn)
	for left := len(requests); left > 0; {
		raw, err := readReply(r, nil, 0)
		if err != nil {
			return
		}
		if raw[0] != '>' {
			left--
		}
	}
}
