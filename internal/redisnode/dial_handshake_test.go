package redisnode

import (
	"io"
	"net"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// go-redis polls only on Windows, so this test makes the same calls on every system.
func TestPollsForPushMessagesDoNotDisturbTheHandshake(t *testing.T) {
	const roundTrip = time.Millisecond
	synctest.Test(t, func(t *testing.T) {
		client, server := net.Pipe()
		lent := &lentSocket{socket: newSocket(t.Context(), client), progress: func(dialStep) {}}
		buffer := make([]byte, minRead)

		poll := func() {
			require.NoError(t, lent.SetReadDeadline(time.Now().Add(10*time.Microsecond)))
			_, err := lent.Read(buffer)
			require.ErrorIs(t, err, os.ErrDeadlineExceeded)
		}
		exchange := func(commands string, replies ...string) {
			go func() {
				_, _ = io.CopyN(io.Discard, server, int64(len(commands)))
				time.Sleep(roundTrip)
				for _, reply := range replies {
					_, _ = io.WriteString(server, reply)
				}
			}()

			_, err := io.WriteString(lent, commands)
			require.NoError(t, err)
			for _, reply := range replies {
				n, err := lent.Read(buffer)
				require.NoError(t, err)
				require.Equal(t, reply, string(buffer[:n]))
			}
		}

		start := time.Now()
		poll()
		exchange("HELLO 3\r\n", "%1\r\n"+sentinelMode)
		poll()
		poll()
		exchange("CLIENT SETNAME job\r\nPING\r\n", "+OK\r\n", "+PONG\r\n")

		assert.True(t, lent.isSentinel, "the reply to HELLO is recognized")
		assert.Equal(t, 2*roundTrip, time.Since(start), "a poll takes no time")
	})
}
