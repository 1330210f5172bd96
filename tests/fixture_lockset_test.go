package tests

import (
	"context"
	"fmt"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"github.com/quorumlock/redlock"
)

var abc = []string{"a", "b", "c"}

func numberedNames(count int) (names []string) {
	for i := range count {
		names = append(names, fmt.Sprint("name-", i))
	}
	return names
}

// block makes another client hold name for an hour.
func (c *fixture) block(name string) *redlock.Lock {
	c.t.Helper()
	lock, err := c.contender("other").TryAcquire(ctx, name, time.Hour)
	require.NoError(c.t, err)
	return lock
}

// present returns the names in abc whose keys exist on the first node.
func (c *fixture) present() (names []string) {
	synctest.Wait()
	for _, name := range abc {
		if _, _, ok := c.nodes[0].Get(name); ok {
			names = append(names, name)
		}
	}
	return names
}

// awaitABC starts to acquire a, b and c, and returns a function that waits for the result.
func (c *fixture) awaitABC(ctx context.Context) func() (*redlock.LockSet, error) {
	var set *redlock.LockSet
	var group errgroup.Group
	group.Go(func() (err error) {
		set, err = c.client.AcquireAll(ctx, []string{"c", "b", "a"}, 3*time.Second)
		return err
	})
	synctest.Wait()
	return func() (*redlock.LockSet, error) {
		err := group.Wait()
		return set, err
	}
}
