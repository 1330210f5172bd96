package port_test

import (
	"net"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/internal/testbed/port"
)

func TestClosedListenerRefusesEvenIfItsDescriptorWasCopied(t *testing.T) {
	reserved, err := port.Reserve(0)
	require.NoError(t, err)
	defer reserved.Release()
	for range 2 { // the second pass listens while the first copy is still open
		l, err := net.Listen("tcp", reserved.Addr())
		require.NoError(t, err)
		copied, err := l.(*net.TCPListener).File()
		require.NoError(t, err)
		t.Cleanup(func() { _ = copied.Close() })

		require.NoError(t, port.CloseListener(l))
		_, err = net.Dial("tcp", reserved.Addr())
		require.ErrorIs(t, err, syscall.ECONNREFUSED)
	}
}
