package pipe_test

import (
	"errors"
	"io"
	"net"
	"os"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/internal/testbed/pipe"
)

func TestWrittenDataArrivesBeforeEOF(t *testing.T) {
	client, server := pipe.New("server")
	write(t, client, "one")
	write(t, client, "two") // must not block, although nothing has been read yet
	require.NoError(t, client.CloseWrite())
	all, err := io.ReadAll(server)
	require.NoError(t, err)
	require.Equal(t, "onetwo", string(all))

	write(t, server, "answer")
	require.NoError(t, server.Close())
	all, err = io.ReadAll(client)
	require.NoError(t, err)
	require.Equal(t, "answer", string(all))
}

func TestAConnectionIsReset(t *testing.T) {
	for name, end := range map[string]func(client, server *pipe.Conn) error{
		"by an end that lingers for no time": func(_, server *pipe.Conn) error { return errors.Join(server.SetLinger(0), server.Close()) },
		"by an end that has not read all":    func(client, server *pipe.Conn) error { write(t, client, "x"); return server.Close() },
		"by a write to an end that has closed": func(client, server *pipe.Conn) error {
			_ = server.SetLinger(0)
			err := server.Close()
			write(t, client, "x")
			return err
		},
	} {
		client, server := pipe.New("server")
		write(t, server, "lost")
		require.NoError(t, end(client, server), name)
		_, err := client.Read(make([]byte, 9))
		require.ErrorIs(t, err, syscall.ECONNRESET, name)
	}
}

func TestAReadEndsWithItsDeadlineOrTheConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client, _ := pipe.New("server")
		start := time.Now()
		require.NoError(t, client.SetDeadline(start.Add(time.Second)))
		_, err := client.Read(make([]byte, 1))
		require.ErrorIs(t, err, os.ErrDeadlineExceeded)
		require.Equal(t, time.Second, time.Since(start))
		_, err = client.Write([]byte("x"))
		require.ErrorIs(t, err, os.ErrDeadlineExceeded)

		require.NoError(t, client.SetDeadline(time.Time{}))
		time.AfterFunc(time.Second, func() { _ = client.Close() })
		_, err = client.Read(make([]byte, 1))
		require.ErrorIs(t, err, net.ErrClosed)
		_, err = client.Write([]byte("x"))
		require.ErrorIs(t, err, net.ErrClosed)
	})
}

func write(t *testing.T, c net.Conn, text string) {
	t.Helper()
	_, err := c.Write([]byte(text))
	require.NoError(t, err)
}
