package process

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/quorumlock/redlock/internal/redis/resp"
)

// doTimeout guards against a hang in a command sent directly.
const doTimeout = time.Minute

// maxReply bounds the length of a string and of an array in a reply.
const maxReply = 64 << 20

// A ReplyError is an error reply of the server: "NOAUTH Authentication required."
type ReplyError string

func (e ReplyError) Error() string { return string(e) }

// Code returns the error's first word, such as "NOAUTH".
func (e ReplyError) Code() string {
	code, _, _ := strings.Cut(string(e), " ")
	return code
}

// Do sends one command to the server at addr over a connection of its own and
// returns the reply: a string, an int64, nil, or a []any of these and of
// ReplyErrors. An error reply is returned as an error of type [ReplyError].
func Do(addr string, args ...string) (any, error) {
	c, err := dial(addr)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	reply, err := c.do(args)
	if err != nil {
		return nil, fmt.Errorf("process: %q to %s: %w", args, addr, err)
	}
	if failure, ok := reply.(ReplyError); ok {
		return nil, failure
	}
	return reply, nil
}

type conn struct {
	net.Conn
	r *bufio.Reader
}

// dial returns a connection whose deadline is doTimeout from now.
func dial(addr string) (*conn, error) {
	c, err := net.DialTimeout("tcp", addr, doTimeout)
	if err != nil {
		return nil, fmt.Errorf("process: %w", err)
	}
	if err := c.SetDeadline(time.Now().Add(doTimeout)); err != nil {
		return nil, errors.Join(err, c.Close())
	}
	return &conn{Conn: c, r: bufio.NewReader(c)}, nil
}

func (c *conn) do(args []string) (any, error) {
	if _, err := c.Write(resp.AppendCommand(nil, args...)); err != nil {
		return nil, err
	}
	return readReply(c.r)
}

// readReply reads one RESP2 reply.
func readReply(r *bufio.Reader) (any, error) {
	line, err := readLine(r)
	if err != nil {
		return nil, err
	}
	if line == "" {
		return nil, errors.New("empty line for a reply")
	}
	switch kind, rest := line[0], line[1:]; kind {
	case '+':
		return rest, nil
	case '-':
		return ReplyError(rest), nil
	case ':':
		return strconv.ParseInt(rest, 10, 64)
	case '$', '*':
		n, err := strconv.Atoi(rest)
		if err != nil || n < -1 || n > maxReply {
			return nil, fmt.Errorf("length of reply %q", line)
		}
		if n == -1 {
			return nil, nil
		}
		if kind == '$' {
			return readString(r, n)
		}
		return readArray(r, n)
	default:
		return nil, fmt.Errorf("reply %q", line)
	}
}

func readLine(r *bufio.Reader) (string, error) {
	line, err := r.ReadString('\n')
	return strings.TrimSuffix(line, "\r\n"), err
}

func readString(r *bufio.Reader, n int) (any, error) {
	b := make([]byte, n+len("\r\n"))
	if _, err := io.ReadFull(r, b); err != nil {
		return nil, err
	}
	return string(b[:n]), nil
}

func readArray(r *bufio.Reader, n int) (any, error) {
	var fields []any // not preallocated, because n is untrusted
	for range n {
		field, err := readReply(r)
		if err != nil {
			return nil, err
		}
		fields = append(fields, field)
	}
	return fields, nil
}
