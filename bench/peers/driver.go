package main

import (
	"context"
	"time"

	"github.com/quorumlock/redlock/bench/internal/contender"
	"github.com/quorumlock/redlock/chaos/driver"
)

// open connects a driver to the servers at addrs. The driver's locker must be a driver.Waiter.
func open(ctx context.Context, addrs []string, d driver.Driver) (contender.Client, error) {
	nodes := make([]driver.Node, len(addrs))
	for i, addr := range addrs {
		nodes[i].Addr = addr
	}
	locker, err := d(ctx, nodes)
	if err != nil {
		return nil, err
	}
	return driverClient{locker, locker.(driver.Waiter)}, nil
}

type driverClient struct {
	driver.Locker
	waiter driver.Waiter
}

func (c driverClient) Acquire(ctx context.Context, name string, ttl time.Duration) (contender.Lock, error) {
	return c.TryAcquire(ctx, name, ttl)
}

func (c driverClient) Wait(ctx context.Context, name string, ttl time.Duration) (contender.Lock, error) {
	return c.waiter.Acquire(ctx, name, ttl)
}
