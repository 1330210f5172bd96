package harness_test

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
)

// A textbookNode is the connection of a [textbook] lock to one node. It dials when it has no connection,
// and never retries a command.
type textbookNode struct {
	dial func(context.Context) (net.Conn, error)
	open context.Context // ends when the lock is closed

	// keepsConnection makes the node keep its connection after a timeout and skip the late reply, as
	// multiplexing clients do.
	keepsConnection bool

	conn    net.Conn // nil if there is no connection
	replies *bufio.Reader
	unread  int // the number of commands whose replies have not been read
}

// do sends a command whose reply is a single line, and reports whether that reply is neither nil nor 0.
// Only the deadline of ctx limits its time.
func (n *textbookNode) do(ctx context.Context, command ...string) (bool, error) {
	if err := n.connect(ctx); err != nil {
		return false, err
	}

	reply, err := n.exchange(ctx, command)
	switch {
	case n.keepsConnection && errors.Is(err, os.ErrDeadlineExceeded):
		return false, err
	case err != nil:
		_ = n.conn.Close()
		n.conn = nil
		return false, err
	case strings.HasPrefix(reply, "-"):
		return false, errors.New(reply[1:])
	}
	return reply != "$-1" && reply != ":0", nil
}

func (n *textbookNode) connect(ctx context.Context) error {
	if n.conn != nil {
		return ctx.Err()
	}

	conn, err := n.dial(ctx)
	if err != nil {
		return err
	}
	context.AfterFunc(n.open, func() { _ = conn.Close() })
	n.conn = conn
	n.replies = bufio.NewReader(conn)
	n.unread = 0
	return nil
}

// dialOnce returns a dial function that fails after its first call.
func dialOnce(dial func(context.Context) (net.Conn, error)) func(context.Context) (net.Conn, error) {
	hasDialed := false
	return func(ctx context.Context) (net.Conn, error) {
		if hasDialed {
			return nil, net.ErrClosed
		}
		hasDialed = true
		return dial(ctx)
	}
}

func (n *textbookNode) exchange(ctx context.Context, command []string) (reply string, err error) {
	deadline, _ := ctx.Deadline()
	if err := n.conn.SetReadDeadline(deadline); err != nil {
		return "", err
	}
	if _, err := n.conn.Write(encode(command)); err != nil {
		return "", err
	}

	for n.unread++; n.unread > 0; n.unread-- {
		if reply, err = n.replies.ReadString('\n'); err != nil {
			return "", err
		}
	}
	return strings.TrimSpace(reply), nil
}

// encode returns a command in RESP.
func encode(command []string) []byte {
	request := fmt.Appendf(nil, "*%d\r\n", len(command))
	for _, arg := range command {
		request = fmt.Appendf(request, "$%d\r\n%s\r\n", len(arg), arg)
	}
	return request
}
