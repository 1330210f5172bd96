package traffic

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

func TestOnlyACommandWithAValueAndATTLIsAWrite(t *testing.T) {
	for command, want := range map[string]time.Duration{
		"set job-1 token/client-2 nx px 1500":                        1500 * time.Millisecond,
		"evalsha 0123 1 job-1 token/client-2 800":                    800 * time.Millisecond,
		"evalsha 0123 2 job-1 redlock:fences token/client-2 300 7 0": 300 * time.Millisecond,
		"evalsha 0123 1 job-1 token/client-2":                        0,
		"ping":                                                       0,
	} {
		value, ttl, ok := parseWrite(strings.Fields(command))
		assert.Equal(t, want, ttl, command)
		assert.Equal(t, want > 0, ok, command)
		if ok {
			assert.Equal(t, "token/client-2", value, command)
		}
	}
}
