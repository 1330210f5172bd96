package relay

import (
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestQueueDelaysOverlappingWritesIndependently(t *testing.T) {
	for _, lag := range []time.Duration{0, time.Millisecond} {
		synctest.Test(t, func(t *testing.T) {
			const delay, gap, message = 30 * time.Millisecond, 2 * time.Millisecond, "abc"
			q := newQueue(delay)
			src, client := io.Pipe()
			server, dst := io.Pipe()
			go q.forward(dst, src)
			go func() {
				assert.NoError(t, q.deliver(func(d time.Duration) error {
					time.Sleep(d + lag)
					return nil
				}))
			}()
			start := time.Now()
			for _, b := range []byte(message) {
				_, err := client.Write([]byte{b})
				require.NoError(t, err)
				time.Sleep(gap)
			}
			require.NoError(t, client.Close())

			buf := make([]byte, 1)
			for i, want := range []byte(message) {
				_, err := server.Read(buf)
				require.NoError(t, err)
				assert.Equal(t, want, buf[0])
				assert.Equal(t, time.Duration(i)*gap+delay+lag, time.Since(start))
			}
			_, err := server.Read(buf)
			assert.ErrorIs(t, err, io.EOF)
			assert.Equal(t, lag, q.takeMaxLag())
			assert.Zero(t, q.takeMaxLag())
			close(q.chunks)
		})
	}
}
