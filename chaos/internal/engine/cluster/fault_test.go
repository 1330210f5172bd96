package cluster

import (
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
)

// A detachableServer is an embedded server that also supports the Cut fault, as a container does.
type detachableServer struct {
	embeddedServer
	isOff bool
}

//nolint:unparam // they implement detachable
func (m *detachableServer) cut() error { m.isOff = true; return nil }

//nolint:unparam // they implement detachable
func (m *detachableServer) join() error { m.isOff = false; return nil }

//nolint:unparam // they implement detachable
func (m *detachableServer) isCut() (bool, error) { return m.isOff, nil }

// Faults that crash or pause clients are skipped, because package traffic injects them.
func TestEveryKnownFaultCanBeInjected(t *testing.T) {
	for _, f := range plan.Faults {
		if f.On == plan.Clients {
			continue
		}
		t.Run(f.Name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				start := time.Now()
				log := history.NewRecorder(func() time.Duration { return time.Since(start) })
				p := &plan.Plan{Nodes: 1, Clients: 1, Names: 1}
				c, err := NewEmbedded(Setup{Plan: p, Log: log, Simulated: true})
				require.NoError(t, err)
				servers := c.(*proxied).servers
				servers[0] = &detachableServer{embeddedServer: *servers[0].(*embeddedServer)}
				t.Cleanup(func() { require.NoError(t, c.Close()) })
				if f.Name == plan.RestartStale { // package sim tests it
					require.ErrorIs(t, c.Can(f.Name), ErrCannot)
					require.ErrorIs(t, CanWire(f.Name), ErrCannot)
					return
				}
				require.NoError(t, c.Can(f.Name))

				s := f.Step(time.Second)
				end, err := c.Begin(&s, 1)
				require.NoError(t, err)
				if f.On == plan.Messages { // the fault is verified only if it affects a message
					conn, err := c.(*proxied).proxies[0][0].Dial(t.Context())
					require.NoError(t, err)
					defer conn.Close()
					time.Sleep(s.By)
					const ping = "*1\r\n$4\r\nPING\r\n"
					_, err = io.WriteString(conn, ping+ping)
					require.NoError(t, err)
				}
				time.Sleep(20 * time.Millisecond)
				synctest.Wait()
				end()
				if f.Name != plan.ClockStrobe { // a strobe may be measured while its offset is zero
					require.Positive(t, log.Counts()[history.Seen])
				}
			})
		})
	}
}

func TestAPauseThatEndedEarlyIsNotVerified(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := history.NewRecorder(func() time.Duration { return 0 })
		c, err := NewEmbedded(Setup{Plan: &plan.Plan{Nodes: 1, Clients: 1, Names: 1}, Log: log, Simulated: true})
		require.NoError(t, err)
		t.Cleanup(func() { require.NoError(t, c.Close()) })

		end, err := c.Begin(&plan.Step{Fault: plan.Pause}, 1)
		require.NoError(t, err)
		require.NoError(t, c.(*proxied).servers[0].resume())
		end()
		require.Zero(t, log.Counts()[history.Seen])
	})
}
