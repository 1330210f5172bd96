package lockkey

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestAQuorumMustIssueTheSameFence(t *testing.T) {
	for _, c := range []struct {
		name   string
		issued []int64 // 0 if the node issued no token
		need   int
		want   int64
	}{
		{"one node", []int64{7}, 1, 7},
		{"one node without a token", []int64{0}, 1, 0},
		{"all equal", []int64{7, 7, 7}, 2, 7},
		{"a bare quorum", []int64{7, 0, 7}, 2, 7},
		{"not the greatest", []int64{100, 100, 105}, 2, 100},
		{"not the first", []int64{105, 100, 100}, 2, 100},
		{"one short of a quorum", []int64{7, 7, 8, 9, 0}, 3, 0},
		{"all different", []int64{7, 8, 9}, 2, 0},
		{"a quorum without tokens", []int64{0, 0, 0, 7, 7}, 3, 0},
		{"an even split", []int64{7, 7, 8, 8}, 3, 0},
		{"three of four", []int64{8, 7, 7, 7}, 3, 7},
	} {
		assert.Equal(t, c.want, agreed(c.issued, c.need), c.name)
	}
}

// Clients in other languages must find the same counter: CRC-32 (IEEE) modulo 4096.
func TestTheStripeOfAKeyIsFixed(t *testing.T) {
	assert.Equal(t, uint16(0xcbf43926%4096), stripeOf("123456789")) // the standard's check value
	assert.Zero(t, stripeOf(""))
}
