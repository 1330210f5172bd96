// Package token generates and parses the values that locks store on the nodes.
//
// A value has the form "TOKEN/OWNER", where TOKEN is 40 random hexadecimal digits. A
// minimum-hold marker appends [node.MarkSuffix]. An owner that itself ends like a marker
// is stored with one more space, so that it is never read as one.
package token

import (
	"crypto/rand"
	"encoding/hex"
	"strconv"
	"strings"
	"time"

	"github.com/quorumlock/redlock/node"
)

const (
	// MaxOwner is the maximum length of an owner, in bytes.
	MaxOwner = 200

	digits = 40
)

// A Value is the content of a lock's key.
type Value string

// New returns a value with a new random token.
func New(owner string) Value {
	var random [digits / 2]byte
	rand.Read(random[:])                          // never fails
	value := make([]byte, 0, digits+1+MaxOwner+1) // a constant size stays on the stack
	return withOwner(hex.AppendEncode(value, random[:]), owner)
}

// Join returns a value with the given token.
func Join(token, owner string) Value { return withOwner([]byte(token), owner) }

func withOwner(value []byte, owner string) Value {
	value = append(value, '/')
	value = append(value, owner...)
	if resemblesMarker(owner) {
		value = append(value, ' ')
	}
	return Value(value)
}

func resemblesMarker(owner string) bool {
	return strings.HasSuffix(strings.TrimRight(owner, " "), node.MarkSuffix)
}

// Valid reports whether v has this package's format. Other libraries write other formats.
func (v Value) Valid() bool {
	return len(v) > digits && v[digits] == '/' && strings.Trim(v.Token(), "0123456789abcdef") == ""
}

// Token returns the token of a valid value.
func (v Value) Token() string { return string(v[:digits]) }

// Owner returns the owner of a valid value, and whether the value is a minimum-hold marker.
func (v Value) Owner() (owner string, marker bool) {
	owner, marker = strings.CutSuffix(string(v[digits+1:]), node.MarkSuffix)
	if resemblesMarker(owner) {
		owner = strings.TrimSuffix(owner, " ")
	}
	return owner, marker
}

// IsMarker reports whether v is a minimum-hold marker.
func (v Value) IsMarker() bool { return v.Valid() && strings.HasSuffix(string(v), node.MarkSuffix) }

// Jitter returns a duration in [0, limit) that is derived from the token of a valid value.
// A seeded source of tokens therefore makes retry delays reproducible too.
func (v Value) Jitter(limit time.Duration) time.Duration {
	if limit <= 0 {
		return 0
	}
	random, err := strconv.ParseUint(string(v[:16]), 16, 64)
	if err != nil {
		panic(err)
	}
	return time.Duration(random % uint64(limit))
}
