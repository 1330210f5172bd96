// Package resp encodes Redis commands and splits a stream of RESP2 or RESP3
// replies into values. It does no I/O, and Parse neither copies data nor recurses.
package resp

import (
	"bytes"
	"errors"
	"fmt"
	"strconv"
)

// MaxSize is the largest encoded value that Parse accepts, in bytes.
const MaxSize = 1 << 20

// Errors returned by Parse.
var (
	ErrIncomplete = errors.New("incomplete reply")
	ErrMalformed  = errors.New("not a Redis reply")
	ErrTooLarge   = errors.New("reply exceeds 1 MiB")
)

// Kind is the type of a Value.
type Kind uint8

// The kinds of values.
const (
	Other Kind = iota // a type that no lock command returns, such as a map or a double
	Null
	Integer
	String
	Error
	Array
	Push // a push message or an attribute; not the reply to a command
)

// A Value is one message from the server. Data points into the parsed buffer.
type Value struct {
	Kind Kind
	Int  int64  // an Integer, or the length of an Array
	Data []byte // the text of a String or Error, or the encoded elements of an Array
}

// Parse returns the first value in b and its encoded size. It returns
// ErrIncomplete if b ends before the value does. Any other error is final.
func Parse(b []byte) (v Value, size int, err error) {
	b = b[:min(len(b), MaxSize)]
	v, size, missing, err := parseHead(b)
	for body := size; err == nil && missing > 0; {
		var n int
		var nested int64
		if _, n, nested, err = parseHead(b[size:]); err == nil && b[size] != '|' {
			missing-- // an attribute precedes an element and is not one itself
		}
		size, missing = size+n, missing+nested
		v.Data = b[body:size]
	}
	switch {
	case err == nil:
		return v, size, nil
	case len(b) == MaxSize && errors.Is(err, ErrIncomplete):
		return Value{}, 0, ErrTooLarge
	default:
		return Value{}, 0, err
	}
}

// parseHead parses a scalar, or the header of an aggregate with nested elements.
func parseHead(b []byte) (v Value, size int, nested int64, err error) {
	end := bytes.IndexByte(b, '\n')
	if end < 0 {
		return v, 0, 0, ErrIncomplete
	}
	if end < 2 || b[end-1] != '\r' {
		return v, 0, 0, malformed(b)
	}
	line, size := b[1:end-1], end+1
	switch b[0] {
	case '+':
		return Value{Kind: String, Data: line}, size, 0, nil
	case '-':
		return Value{Kind: Error, Data: line}, size, 0, nil
	case '_':
		return Value{Kind: Null}, size, 0, nil
	case '#', ',', '(':
		return Value{Kind: Other}, size, 0, nil
	}

	n, err := strconv.ParseInt(string(line), 10, 64)
	switch {
	case err == nil && b[0] == ':':
		return Value{Kind: Integer, Int: n}, size, 0, nil
	case n == -1 && (b[0] == '$' || b[0] == '*'):
		return Value{Kind: Null}, size, 0, nil
	case err != nil || n < 0:
		return v, 0, 0, malformed(b)
	case n > MaxSize:
		return v, 0, 0, ErrTooLarge
	}

	v.Kind = sizedKinds[b[0]]
	switch b[0] {
	case '*', '~', '>':
		v.Int = n
		return v, size, n, nil
	case '%', '|':
		return v, size, 2 * n, nil
	case '$', '!', '=':
		end = size + int(n)
		if len(b) < end+2 {
			return v, 0, 0, ErrIncomplete
		}
		if v.Data = b[size:end]; string(b[end:end+2]) == "\r\n" {
			return v, end + 2, 0, nil
		}
	}
	return v, 0, 0, malformed(b)
}

// sizedKinds maps the type bytes that are followed by a length to their kinds.
var sizedKinds = [256]Kind{'$': String, '!': Error, '*': Array, '>': Push, '|': Push}

func malformed(b []byte) error {
	return fmt.Errorf("%w: %q", ErrMalformed, b[:min(len(b), 32)])
}

// Tuple returns the elements of v if v is an array of exactly the given kinds.
func (v Value) Tuple(kinds ...Kind) (elements []Value, ok bool) {
	if v.Kind != Array || v.Int != int64(len(kinds)) {
		return nil, false
	}
	elements, rest := make([]Value, len(kinds)), v.Data
	for i, kind := range kinds {
		element, size, err := Parse(rest)
		if err != nil || element.Kind != kind {
			return nil, false
		}
		elements[i], rest = element, rest[size:]
	}
	return elements, true
}
