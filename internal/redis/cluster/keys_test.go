package cluster

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// The tests in tests/integration/cluster compare random keys with CLUSTER KEYSLOT.
func TestKeyNamesAreStable(t *testing.T) {
	assert.EqualValues(t, 0x31C3, Slot("123456789"), "the check value of CRC-16/XMODEM")
	assert.Equal(t, "app:settle (waiting):060065", QueueKey("app:settle"))
	assert.Equal(t, "{locks}:settle (waiting)", QueueKey("{locks}:settle"))
	assert.Equal(t, "{locks}:redlock:fences", CounterKey("{locks}:redlock:fences", Slot("locks")))
}

func TestEachSlotGetsTheSmallestSuffix(t *testing.T) {
	const counters = "app:redlock:fences"
	seen := map[uint16]bool{}
	for n := 0; len(seen) < Slots; n++ {
		key := fmt.Sprintf("%s:%06o", counters, n)
		if slot := Slot(key); !seen[slot] {
			seen[slot] = true
			require.Equal(t, key, CounterKey(counters, slot))
			require.Equal(t, counters, TrimSuffix(key))
		}
	}
}

func TestTrimSuffixLeavesOtherNames(t *testing.T) {
	for _, name := range []string{"", "123456", "job:12345", "job:1234567", "job:123458", "job-123456"} {
		assert.Equal(t, name, TrimSuffix(name))
	}
}
