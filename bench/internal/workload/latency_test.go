package workload

import (
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestASimulatedCommandNeverWaitsBehindAnother(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		conn, server := net.Pipe()
		go func() { _, _ = io.Copy(server, server) }() // echoes until the client closes
		client := delayReplies(conn)
		defer client.Close()
		began := time.Now()

		commands := []string{"first", "second", "third"}
		for _, command := range commands {
			_, err := io.WriteString(client, command)
			require.NoError(t, err)
			synctest.Wait() // the reply is now in transit
		}
		require.Zero(t, time.Since(began))

		for _, command := range commands {
			reply := make([]byte, len(command))
			_, err := io.ReadFull(client, reply)
			require.NoError(t, err)
			assert.Equal(t, command, string(reply))
			assert.Equal(t, latency, time.Since(began))
		}
	})
}

// A client does not wait for the reply of every node before it shuts down.
func TestASimulatedCommandArrivesAfterItsClientHasClosed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		conn, server := net.Pipe()
		client := delayReplies(conn)
		go func() { _, _ = io.WriteString(client, "last") }()
		synctest.Wait()
		require.NoError(t, client.Close())

		received, err := io.ReadAll(server)
		require.NoError(t, err)
		assert.Equal(t, "last", string(received))
	})
}
