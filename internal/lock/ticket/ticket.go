// Package ticket encodes a detached lock as printable text.
//
// Version 1 has six fields, separated by dots:
//
//	redlock1.PREFIX.NAME.VALUE.LIFE.CHECKSUM
//
// The key prefix, name and value are in unpadded URL-safe Base64. LIFE is a decimal number of
// milliseconds. CHECKSUM is the IEEE CRC-32 of the text before its dot, in eight hexadecimal
// digits. It detects truncation and typing errors, not forgery.
package ticket

import (
	"encoding/base64"
	"errors"
	"fmt"
	"hash/crc32"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/quorumlock/redlock/internal/lock/token"
)

const (
	version = "1"

	// MaxLife limits Ticket.Life, so that sums of durations do not overflow.
	MaxLife = 50 * 365 * 24 * time.Hour
)

// A Ticket identifies the keys of a detached lock.
type Ticket struct {
	Prefix, Name string
	Value        token.Value
	Life         time.Duration // the longest that a key may still live; limits background cleanup
}

// Encode returns the text form of t. It rounds Life up to milliseconds.
func (t Ticket) Encode() string {
	field := func(s string) string { return base64.RawURLEncoding.EncodeToString([]byte(s)) }
	life := (min(t.Life, MaxLife) + time.Millisecond - 1).Milliseconds()
	text := fmt.Sprintf("redlock%s.%s.%s.%s.%d", version, field(t.Prefix), field(t.Name), field(string(t.Value)), life)
	return fmt.Sprintf("%s.%08x", text, crc32.ChecksumIEEE([]byte(text)))
}

var (
	header     = regexp.MustCompile(`^redlock(\d{1,4})\.`)
	errDamaged = errors.New("the ticket is truncated or damaged")
)

// Parse decodes a result of Encode, ignoring surrounding white space. Its errors do not quote
// the text, because a ticket gives access to a lock.
func Parse(text string) (Ticket, error) {
	text = strings.TrimSpace(text)
	switch match := header.FindStringSubmatch(text); {
	case text == "":
		return Ticket{}, errors.New("the ticket is empty")
	case match == nil:
		return Ticket{}, errors.New("not a ticket, want a result of Lock.Detach")
	case match[1] != version:
		return Ticket{}, fmt.Errorf("the ticket has version %s, and this client supports only version %s", match[1], version)
	}
	fields := strings.SplitN(text, ".", 6)
	if len(fields) != 6 {
		return Ticket{}, errDamaged
	}
	// Encoding the fields again verifies both their syntax and the checksum.
	field := func(i int) string {
		b, _ := base64.RawURLEncoding.DecodeString(fields[i])
		return string(b)
	}
	life, _ := strconv.ParseInt(fields[4], 10, 64)
	t := Ticket{Prefix: field(1), Name: field(2), Value: token.Value(field(3)), Life: time.Duration(life) * time.Millisecond}
	if t.Encode() != text || t.Life <= 0 || !t.Value.Valid() {
		return Ticket{}, errDamaged
	}
	return t, nil
}
