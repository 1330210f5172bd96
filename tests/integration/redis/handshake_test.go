package redis_test

import (
	"context"
	"errors"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
)

func TestFirstLockReachesDistantNodesThatAreStillConnecting(t *testing.T) {
	t.Parallel()
	fakeTime.run(t, func(t *testing.T, _ layer) {
		const near, far = 2 * time.Millisecond, 45 * time.Millisecond
		masters := startEmbedded(t, 5)
		client := newClient(t, withRTT(t, masters, near, near, near, far, far), nil)
		lock := acquire(t, client, "job", time.Minute)
		time.Sleep(time.Second)
		assert.Equal(t, 5, holders(masters, lock))
		for _, h := range client.Health() {
			assert.Equal(t, redlock.NodeUp, h.State, h.Node)
		}
	})
}

func TestFirstCallAfterAPartitionWaitsForAHandshakeThatProgresses(t *testing.T) {
	t.Parallel()
	fakeTime.run(t, func(t *testing.T, _ layer) {
		var recovered atomic.Bool
		nodes := withRTT(t, startEmbedded(t, 3), 45*time.Millisecond)
		for _, o := range nodes {
			dial := o.Dialer
			o.Dialer = func(ctx context.Context, network, addr string) (net.Conn, error) {
				if !recovered.Load() {
					<-ctx.Done()
					return nil, ctx.Err()
				}
				time.Sleep(330 * time.Millisecond) // HELLO is answered within the 400 ms limit, SCRIPT LOAD after it
				return dial(ctx, network, addr)
			}
		}
		client := newClient(t, nodes, nil)
		for range 10 {
			require.ErrorIs(t, acquireAndRelease(t.Context(), client, 0), redlock.ErrNoQuorum)
		}
		recovered.Store(true)
		require.NoError(t, acquireAndRelease(t.Context(), client, 0))
		time.Sleep(time.Second) // let parallel dials finish
	})
}

// opaqueErrors hides the type of read errors, including timeouts.
type opaqueErrors struct{ net.Conn }

func (c opaqueErrors) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if err != nil {
		err = errors.New(err.Error())
	}
	return n, err
}

func TestHandshakeAcceptsAConnectionThatHidesTimeouts(t *testing.T) {
	t.Parallel()
	fakeTime.run(t, func(t *testing.T, _ layer) {
		nodes := options(startEmbedded(t, 1))
		dial := dialerOf(nodes[0])
		nodes[0].Dialer = func(ctx context.Context, network, addr string) (net.Conn, error) {
			c, err := dial(ctx, network, addr)
			return opaqueErrors{c}, err
		}
		require.NoError(t, acquireAndRelease(t.Context(), newClient(t, nodes, nil), 0))
	})
}
