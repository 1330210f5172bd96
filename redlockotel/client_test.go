package redlockotel_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/redlockotel"
	"github.com/quorumlock/redlock/redlocktest"
)

const ttl = time.Minute

func newClient(tb testing.TB, telemetry *redlockotel.Telemetry) *redlock.Client {
	tb.Helper()
	return redlocktest.NewClient(tb, redlocktest.Nodes(3), &redlock.Options{Trace: telemetry.Trace()})
}

func TestAProgramWithoutAnSDKCanHaveTheTrace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client := newClient(t, redlockotel.New(nil))
		lock, err := client.TryAcquire(t.Context(), "settle", ttl)
		if err != nil {
			t.Fatal(err)
		}
		if err := lock.Release(t.Context()); err != nil {
			t.Fatal(err)
		}
	})
}
