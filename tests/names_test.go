package tests

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/redlocktest"
)

func TestThePrefixIsPartOfEveryKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := &fixture{t: t, nodes: redlocktest.Nodes(3)}
		locks := map[string]*redlock.Lock{}
		for _, prefix := range []string{"", "a:", "b:", "{a}:", "\x00"} {
			c.client = redlocktest.NewClient(t, c.nodes, &redlock.Options{KeyPrefix: prefix})
			locks[prefix] = c.held(time.Minute)
		}
		for prefix, lock := range locks {
			assert.Equal(t, lockName, lock.Name())
			c.nodes[0].Delete(prefix + lockName) // causes a repair
			require.NoError(t, lock.Extend(t.Context(), time.Hour))
			c.nodes[2].Hang() // causes background cleanup
			require.NoError(t, lock.Release(t.Context()))
			time.Sleep(2 * nodeTimeout)
			c.nodes[2].Resume()
		}
		c.clean(time.Second)
		ops := map[node.Op]int{}
		for _, n := range c.nodes {
			for _, r := range n.Commands() {
				ops[r.Op]++
				prefix, rest, ok := strings.Cut(r.Key, lockName)
				assert.True(t, ok && rest == "" && strings.HasPrefix(r.Value, locks[prefix].Token()), "%v %q", r.Op, r.Key)
			}
		}
		assert.Len(t, ops, 4, "acquire, extend, heal, release")
	})
}

func TestPrefixAndNameAreJoinedWithNothingBetween(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := redlocktest.Nodes(1)
		one := redlocktest.NewClient(t, nodes, &redlock.Options{KeyPrefix: "a:"})
		two := redlocktest.NewClient(t, nodes, &redlock.Options{KeyPrefix: "a"})
		_, err := one.TryAcquire(t.Context(), "b", time.Minute)
		require.NoError(t, err)
		_, err = two.TryAcquire(t.Context(), ":b", time.Minute)
		requireClass(t, redlock.ErrHeld, err) // both keys are "a:b"
	})
}

func TestANameMayHaveAnyBytes(t *testing.T) {
	every := make([]byte, 256)
	for i := range every {
		every[i] = byte(i)
	}
	names := []string{string(every), " ", "\x00", "\xff\xfe", "{x}y", "a b", "日本", "%s%d", "a\nb", strings.Repeat("x", redlock.MaxName)}
	for _, b := range every {
		names = append(names, string([]byte{b, b}))
	}
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		locks := map[string]*redlock.Lock{}
		for _, name := range names {
			lock, err := c.client.TryAcquire(t.Context(), name, time.Minute)
			require.NoError(t, err, "%q", name)
			assert.Equal(t, name, lock.Name())
			_, _, ok := c.nodes[0].Get(name)
			assert.True(t, ok, "%q", name)
			locks[name] = lock
		}
		synctest.Wait()
		assert.Equal(t, len(names), c.nodes[1].Len())
		for name, lock := range locks {
			_, err := c.client.TryAcquire(t.Context(), name, time.Minute)
			requireClass(t, redlock.ErrHeld, err)
			require.NoError(t, lock.Release(t.Context()))
		}
		c.clean(0)
	})
}

func TestANameThatIsEmptyOrTooLongIsRefused(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		for _, name := range []string{
			"", strings.Repeat("n", redlock.MaxName+1), strings.Repeat("n", 1<<20), lockName + " (waiting)",
		} {
			_, tried := c.client.TryAcquire(t.Context(), name, time.Minute)
			_, waited := c.client.Acquire(t.Context(), name, time.Minute)
			for _, err := range []error{
				tried, waited,
				c.client.Do(t.Context(), name, time.Minute, mustNotRun),
				c.client.TryDo(t.Context(), name, time.Minute, mustNotRun),
			} {
				requireClass(t, redlock.ErrInvalid, err)
				assert.Less(t, len(err.Error()), 200)
			}
		}
		assert.Zero(t, c.commands())

		long := strings.Repeat("n", redlock.MaxName)
		lock, err := c.client.TryAcquire(t.Context(), long, time.Minute)
		require.NoError(t, err)
		_, err = c.client.TryAcquire(t.Context(), long, time.Minute)
		require.Error(t, err)
		for _, text := range []string{err.Error(), lock.String(), fmt.Sprintf("%#v", lock), fmt.Sprint(lock.LogValue())} {
			assert.NotContains(t, text, strings.Repeat("n", 100), "it is not shown whole")
		}
	})
}
