package redlockotel_test

import (
	"errors"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/node"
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
				assert.Regexp(t, `redlock.hold.duration .* error.type=`+outcome+`,`, s.text(t))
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
		assert.NotRegexp(t, `redlock.acquire.duration .*error.type`, s.text(t))
	})
}

func TestDurationsHaveAnErrorTypeOnlyForFailures(t *testing.T) {
	for want, answer := range map[string]redlock.AnsweredInfo{
		"":                    {Vote: node.VoteForeign},
		"error.type=timeout,": {Vote: node.VoteUnknown, Err: node.ErrTimeout},
		"error.type=config,":  {Vote: node.VoteError, Err: node.ConfigError(errors.New("NOPERM"))},
		"error.type=_OTHER,":  {Vote: node.VoteError, Err: errors.New("OOM")},
	} {
		s, telemetry := newSDK(&redlockotel.Options{})
		telemetry.Trace().Answered(answer)
		assert.Contains(t, s.text(t), "redlock.node.duration (s) 1 in 0.000 "+want+"redlock.node=")
	}
	for err, want := range map[error]string{redlock.ErrHeld: "", redlock.ErrNoQuorum: "error.type=no_quorum,"} {
		s, telemetry := newSDK(&redlockotel.Options{})
		trace := telemetry.Trace()
		trace.Attempt(t.Context(), redlock.AttemptInfo{Err: err})
		trace.AcquireDone(t.Context(), redlock.AcquireDoneInfo{Err: err})
		trace.Extended(t.Context(), redlock.ExtendedInfo{Err: err})
		trace.Released(t.Context(), redlock.ReleasedInfo{Err: err})
		for _, name := range []string{"attempt", "acquire", "extend", "release"} {
			assert.Contains(t, s.text(t), "redlock."+name+".duration (s) 1 in 0.000 "+want+"redlock.outcome=")
		}
	}
}
