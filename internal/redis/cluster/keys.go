package cluster

import (
	"fmt"
	"strings"
	"sync"

	"github.com/quorumlock/redlock/node"
)

// A script can use only keys of one slot, so the queue and the fencing counter of a lock get a
// suffix that puts them in the lock's slot: a colon and six octal digits. A hash tag would not work
// for names such as "a}b", and would put the key outside an ACL for the key prefix. The suffixes
// are part of the storage format.

// Slots is the number of hash slots of a Cluster.
const Slots = 16384

const zeroSuffix = ":000000"

// Slot returns the hash slot of key.
func Slot(key string) uint16 {
	hashed, _ := hashTag(key)
	return hash(hashed)
}

// QueueKey returns the key of the queue for a lock's key.
func QueueKey(key string) string { return inSlot(key+node.QueueSuffix, Slot(key)) }

// CounterKey returns the key of the hash whose field 0 is the fencing counter of a slot. If counters
// has a hash tag, all locks share its slot: the result is then counters, whose fields are the same
// as on a standalone server.
func CounterKey(counters string, slot uint16) string { return inSlot(counters, slot) }

// TrimSuffix returns key without the suffix that QueueKey and CounterKey add, if it has one.
func TrimSuffix(key string) string {
	if i := len(key) - len(zeroSuffix); i >= 0 && strings.TrimRight(key[i:], "01234567") == ":" {
		return key[:i]
	}
	return key
}

// IsReserved reports whether name looks like the key of a queue, or of a counter named counters.
func IsReserved(name, counters string) bool {
	stem := TrimSuffix(name)
	return stem != name && (stem == counters || strings.HasSuffix(stem, node.QueueSuffix))
}

// inSlot appends the smallest suffix that puts key in slot. A key with a hash tag needs none,
// because the tag is a part that it shares with the lock's key.
func inSlot(key string, slot uint16) string {
	if _, tagged := hashTag(key); tagged {
		return key
	}
	return fmt.Sprintf("%s:%06o", key, suffixes()[hash(key+zeroSuffix)^slot])
}

// suffixes maps d to the smallest number that changes a key's slot by XOR d when it replaces the
// digits of zeroSuffix. A CRC is linear, so each bit of the number has a fixed effect, whatever
// the other bits and the rest of the key.
var suffixes = sync.OnceValue(func() *[Slots]uint32 {
	var table [Slots]uint32
	reached := []uint16{0}
	for bit := uint32(1); len(reached) < Slots; bit <<= 1 {
		effect := hash(fmt.Sprintf(":%06o", bit)) ^ hash(zeroSuffix)
		if table[effect] != 0 {
			continue // lower bits have the same effect
		}
		for _, d := range reached {
			table[d^effect] = table[d] | bit
			reached = append(reached, d^effect)
		}
	}
	return &table
})

// hashTag returns the part of key that a Cluster hashes, and whether that is a hash tag.
func hashTag(key string) (hashed string, tagged bool) {
	_, rest, _ := strings.Cut(key, "{")
	if tag, _, closed := strings.Cut(rest, "}"); closed && tag != "" {
		return tag, true
	}
	return key, false
}

// hash returns the CRC-16/XMODEM of s, modulo Slots. go-redis does not export its implementation.
func hash(s string) uint16 {
	var crc uint16
	for i := range len(s) {
		x := crc>>8 ^ uint16(s[i])
		x ^= x >> 4
		crc = crc<<8 ^ x<<12 ^ x<<5 ^ x
	}
	return crc % Slots
}
