//go:build go1.25

package redlockotel_test

import (
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/redlockotel"
)

func TestEveryLostLockHasTheStatusError(t *testing.T) {
	for outcome, lose := range map[string]func(*redlock.Client, *redlock.Lock) error{
		"expired": func(*redlock.Client, *redlock.Lock) error { return nil },
		"closed":  func(c *redlock.Client, _ *redlock.Lock) error { return c.Close() },
		"limit": func(_ *redlock.Client, l *redlock.Lock) error {
			return l.KeepAlive(redlock.KeepAliveOptions{MaxCount: 1})
		},
	} {
		t.Run(outcome, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s, telemetry := newSDK(&redlockotel.Options{})
				client := newClient(t, telemetry)
				lock, err := client.TryAcquire(t.Context(), "settle", ttl)
				require.NoError(t, err)
				require.NoError(t, lose(client, lock))
				<-lock.Done()
				synctest.Wait()

				require.Len(t, s.spans.Ended(), 2)
				hold := s.spans.Ended()[1]
				assert.Equal(t, codes.Error, hold.Status().Code)
				assert.Contains(t, hold.Attributes(), attribute.String("error.type", outcome))
			})
		})
	}
}

func TestAnAcquisitionThatCloseInterruptsIsNoError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, telemetry := newSDK(&redlockotel.Options{})
		client := newClient(t, telemetry)
		_, err := client.TryAcquire(t.Context(), "settle", ttl)
		require.NoError(t, err)
		go func() { _, _ = client.Acquire(t.Context(), "settle", ttl) }()
		synctest.Wait()
		require.NoError(t, client.Close())
		synctest.Wait()
		assert.Regexp(t, `redlock.acquire \S+ redlock.lock=settle,redlock.outcome=closed\n`, s.text(t))
	})
}
