package raw_test

import (
	"bufio"
	"io"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/bench/internal/raw"
)

func TestCommandsAreSentWithoutWaitingForEarlierReplies(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer listener.Close()
	var f *raw.Fleet
	var calls sync.WaitGroup
	calls.Go(func() {
		var err error
		f, err = raw.Dial([]string{listener.Addr().String()})
		assert.NoError(t, err)
	})
	server, err := listener.Accept()
	require.NoError(t, err)
	defer server.Close()
	require.NoError(t, server.SetDeadline(time.Now().Add(time.Minute)))
	lines := bufio.NewScanner(server)
	expect := func(argument string) {
		for lines.Text() != argument {
			require.True(t, lines.Scan(), "the server did not receive %q", argument)
		}
	}
	reply := func(replies string) {
		_, err := io.WriteString(server, replies)
		require.NoError(t, err)
		calls.Wait()
	}
	expect("LOAD")
	reply("$3\r\nsha\r\n")
	defer f.Close()

	for _, name := range []string{"first", "second"} {
		calls.Go(func() { f.Acquire(name, time.Minute) })
		expect(name)
	}
	reply("+OK\r\n+OK\r\n")
}
