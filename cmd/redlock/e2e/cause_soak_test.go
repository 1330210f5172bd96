package e2e_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/internal/testbed/process"
	"github.com/quorumlock/redlock/internal/testbed/soak"
)

func TestSoakAMissingProgramIsReportedSoonInAnOutage(t *testing.T) {
	soak.Only(t)
	for name, fail := range map[string]func(*process.Server) error{"dead": (*process.Server).Kill, "hanging": (*process.Server).Pause} {
		for _, count := range []int{1, 3} {
			t.Run(fmt.Sprint(count, " ", name), func(t *testing.T) {
				d := startDaily(t).in(t, "REDLOCK_TTL=", "REDLOCK_NODE_TIMEOUT=", "REDLOCK_CONNECT_TIMEOUT=")
				for _, s := range d.masters[:count] {
					require.NoError(t, fail(s))
					t.Cleanup(func() { assert.NoError(t, s.Kill()) })
				}

				for _, flags := range []string{"", "-wait 55m"} {
					timing, began := soak.Begin(t), time.Now()
					brokenPrograms[0].start(d, flags)
					took := time.Since(began)
					t.Logf("flags %q: %v", flags, took.Round(10*time.Millisecond))
					assert.Less(timing, took, 10*time.Second)
				}
			})
		}
	}
}
