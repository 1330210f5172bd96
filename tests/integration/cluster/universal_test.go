package cluster_test

import (
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/quorumlock/redlock/tests/integration/internal/fixture"
)

func TestAUniversalClientOfAClusterLocksWhereItsOwnSetNXWrites(t *testing.T) {
	t.Parallel()
	c := startCluster(t, clusterConfig{})
	check := func(rdb redis.UniversalClient) {
		client := fixture.FromUniversal(t, rdb)
		for shard := range c.masters {
			fixture.RequireSameKey(t, rdb, client, c.nameIn(shard, "job"))
		}
	}
	check(redis.NewUniversalClient(&redis.UniversalOptions{
		Addrs: []string{c.masters[0].String(), c.masters[1].String()}, ReadTimeout: fixture.Timeout,
	}))

	// This client reaches its seed and logs in only through NewClient.
	const alias = "127.0.0.1:1"
	for _, master := range c.masters {
		master.Do("ACL", "SETUSER", "locker", "on", ">open-sesame", "~*", "&*", "+@all")
		master.Do("ACL", "SETUSER", "default", "-@write")
	}
	check(redis.NewClusterClient(&redis.ClusterOptions{
		Addrs: []string{alias}, ReadTimeout: fixture.Timeout,
		NewClient: func(opt *redis.Options) *redis.Client {
			if opt.Addr == alias {
				opt.Addr = c.masters[0].String()
			}
			opt.Username, opt.Password = "locker", "open-sesame"
			return redis.NewClient(opt)
		},
	}))
}
