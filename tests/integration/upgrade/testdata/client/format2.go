package main

import (
	"fmt"
	"os"
	"strconv"
	"time"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/fence"
)

// init adds the commands that need stored format 2.
func init() {
	options.Fencing = os.Args[2] == "true"
	commands["hold"] = func(args []string) string {
		return keep(client.TryAcquire(ctx, args[0], ttl, redlock.HoldAtLeast(30*time.Minute)))
	}
	commands["fence"] = func([]string) string { return fmt.Sprint(lock.Fence()) }
	commands["look"] = look
	commands["raise"] = raise
	commands["sql"] = statement
}

func look(args []string) string {
	result, err := client.Look(ctx, args[0])
	if err != nil {
		return status(err)
	}
	holder, _ := result.Holder()
	return fmt.Sprintf("owner=%s finished=%t", holder.Owner, holder.Finished)
}

func raise(args []string) string {
	above, err := strconv.ParseInt(args[1], 10, 64)
	if err != nil {
		return status(err)
	}
	return status(client.RaiseFence(ctx, args[0], above))
}

func statement(args []string) string {
	dialects := map[string]fence.Dialect{"postgres": fence.PostgreSQL, "mysql": fence.MySQL, "sqlite": fence.SQLite}
	guard := fence.Guard{Dialect: dialects[args[0]]}
	return map[string]string{"schema": guard.Schema(), "claim": guard.ClaimSQL(), "read": guard.FenceSQL()}[args[1]]
}
