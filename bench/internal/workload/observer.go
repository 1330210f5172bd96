package workload

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"

	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/maintnotifications"

	"github.com/quorumlock/redlock/internal/lock/lockkey"
	"github.com/quorumlock/redlock/internal/redis/redisnode"
	"github.com/quorumlock/redlock/internal/tools/cost"
	"github.com/quorumlock/redlock/node"
)

// ErrCleanup reports that a run could not delete its keys.
var ErrCleanup = errors.New("keys may remain")

// keys returns every key that w can create.
func keys(w cost.Workload, prefix string) []string {
	all := []string{prefix + lockkey.CountersName}
	for i := range w.Jobs {
		all = append(all, prefix+lockName(i), prefix+lockName(i)+node.QueueSuffix)
	}
	return all
}

// An observer reads the servers' counters and deletes a run's keys, on its own connections.
type observer struct {
	clients []*redis.Client
	meter   *meter
}

func newObserver(servers []*redis.Options) *observer {
	o := &observer{meter: newMeter()}
	for _, s := range servers {
		o.clients = append(o.clients, redis.NewClient(&redis.Options{
			Network: s.Network, Addr: s.Addr, Username: s.Username, Password: s.Password, DB: s.DB,
			Dialer: o.meter.wrap(s, false).Dialer, DialerRetries: 1, Protocol: 2, DisableIdentity: true,
			MaintNotificationsConfig: &maintnotifications.Config{Mode: maintnotifications.ModeDisabled},
		}))
	}
	return o
}

// executed returns the sum of the servers' command counters, without the observer's own commands.
// It returns false if a server does not report its counter.
func (o *observer) executed(ctx context.Context) (sum int, ok bool) {
	for _, client := range o.clients {
		n, err := strconv.Atoi(client.InfoMap(ctx, "stats").Item("Stats", "total_commands_processed"))
		if err != nil {
			return 0, false
		}
		sum += n
	}
	return sum - o.meter.read().Received, true
}

func (o *observer) deleteKeys(ctx context.Context, keys ...string) error {
	ctx, cancel := context.WithTimeout(ctx, cleanupTimeout)
	defer cancel()
	errs := make([]error, len(o.clients))
	var wg sync.WaitGroup
	for i, client := range o.clients {
		wg.Go(func() {
			if err := client.Del(ctx, keys...).Err(); err != nil {
				errs[i] = fmt.Errorf("%s: %w", client.Options().Addr, redisnode.WithoutArguments(err))
			}
		})
	}
	wg.Wait()
	return errors.Join(errs...)
}

func (o *observer) close() {
	for _, client := range o.clients {
		_ = client.Close()
	}
}
