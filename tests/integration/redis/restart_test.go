package redis_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
)

// Out of model: A2 says that a master which restarts without its keys stays away
// for the longest TTL. As long as it does nobody else gets in; when it does not
// there are two holders, and the first learns of it as soon as it asks.
func TestAMasterThatForgotAndCameBackTooSoonMakesTwoHolders(t *testing.T) {
	onEachLayerAtOnce(t, func(t *testing.T, l layer) {
		for learns, ask := range map[string]func(lock *redlock.Lock) error{
			"Extend": func(lock *redlock.Lock) error { return lock.Extend(context.Background(), time.Minute) },
			"keep-alive": func(lock *redlock.Lock) error {
				require.NoError(t, lock.KeepAlive(redlock.KeepAliveOptions{Every: 50 * time.Millisecond}))
				l.within(100*time.Millisecond, "to learn of the loss", func() { <-lock.Done() })
				return lock.Err()
			},
		} {
			masters := l.start(t, 5)
			forgetful, spare := masters[2], masters[3:]
			a, b := newClient(t, options(masters), patient()), newClient(t, options(masters), patient())
			reach(t, a, "", masters...)
			first := acquire(t, a, "job", time.Minute)
			// Leave the key on a bare quorum. If the spare masters were down instead, a request that is
			// still connecting could set the key when they come back.
			eventually(t, bound, "all masters hold it", func() bool { return holders(masters, first) == 5 })
			for _, m := range spare {
				forget(m)
			}
			forgetful.Down()

			reach(t, b, "", masters[0], masters[1], masters[3], masters[4])
			_, err := b.TryAcquire(context.Background(), "job", time.Minute)
			require.ErrorIs(t, err, redlock.ErrHeld, "it stays away")

			forgetful.Up()
			forget(forgetful)
			reach(t, a, "", masters...)
			reach(t, b, "", masters...)
			second := acquire(t, b, "job", time.Minute)
			for _, lock := range []*redlock.Lock{first, second} {
				require.NoError(t, lock.Err(), "both believe that they hold it")
				require.Positive(t, lock.Remaining())
			}

			require.ErrorIs(t, ask(first), redlock.ErrLost, learns)
			<-first.Done()
			require.ErrorIs(t, first.Extend(context.Background(), time.Minute), first.Err(), "it stays lost")
			require.NoError(t, second.Extend(context.Background(), time.Minute))
			_ = first.Release(context.Background())
			require.Equal(t, 3, holders(masters[2:], second), "what the first does, touches nothing of the second")
			require.NoError(t, second.Release(context.Background()))
			eventuallyClean(t, masters, bound)
		}
	})
}
