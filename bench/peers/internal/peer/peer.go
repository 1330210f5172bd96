// Package peer adapts other lock libraries to the interfaces of package driver, for the benchmarks,
// the migration tests and the chaos comparison. Every locker is a [driver.Waiter] and is safe for
// concurrent use, and every lock is a [driver.Extender]. Neither redsync nor redislock has fencing
// tokens.
package peer

import (
	"github.com/redis/go-redis/v9"

	"github.com/quorumlock/redlock/chaos/driver"
)

// goRedis returns a client of a node. If configure is not nil, it changes the default options.
func goRedis(node driver.Node, configure func(*redis.Options)) *redis.Client {
	o := &redis.Options{Addr: node.Addr, Username: node.Username, Password: node.Password, DB: node.DB}
	if configure != nil {
		configure(o)
	}
	return redis.NewClient(o)
}
