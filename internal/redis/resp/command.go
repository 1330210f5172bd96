package resp

import (
	"slices"
	"strconv"
)

// emptyHeader reserves the space that a header for up to nine arguments needs.
const emptyHeader = "*0\r\n"

// A Command appends one command to a buffer, argument by argument.
type Command struct {
	buf   []byte
	start int // offset of the command's header in buf
	args  int
}

// NewCommand starts a command at the end of b.
func NewCommand(b []byte) Command { return Command{buf: append(b, emptyHeader...), start: len(b)} }

// Add appends arguments.
func (c *Command) Add(args ...string) {
	b := c.buf
	for _, arg := range args {
		b = appendLength(b, '$', len(arg))
		b = append(b, arg...)
		b = append(b, '\r', '\n')
	}
	c.buf, c.args = b, c.args+len(args)
}

// AddInt appends a decimal argument.
func (c *Command) AddInt(n int64) {
	var digits [20]byte
	c.Add(string(strconv.AppendInt(digits[:0], n, 10)))
}

// Bytes completes the command and returns the buffer. c must not be used afterwards.
func (c *Command) Bytes() []byte {
	var header [24]byte
	return slices.Replace(c.buf, c.start, c.start+len(emptyHeader), appendLength(header[:0], '*', c.args)...)
}

// AppendCommand appends a whole command to b.
func AppendCommand(b []byte, args ...string) []byte {
	c := NewCommand(b)
	c.Add(args...)
	return c.Bytes()
}

func appendLength(b []byte, kind byte, n int) []byte {
	switch {
	case n < 10:
		return append(b, kind, '0'+byte(n), '\r', '\n')
	case n < 100:
		return append(b, kind, '0'+byte(n/10), '0'+byte(n%10), '\r', '\n')
	default:
		return append(strconv.AppendInt(append(b, kind), int64(n), 10), '\r', '\n')
	}
}
