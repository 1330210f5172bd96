package direct

import (
	"errors"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/cmd/redlock/internal/display"
	"github.com/quorumlock/redlock/cmd/redlock/internal/exit"
	"github.com/quorumlock/redlock/internal/redis/cluster"
	"github.com/quorumlock/redlock/internal/redis/redisnode"
)

// FailureCode returns the exit status for one node's error.
func FailureCode(err error) exit.Code {
	if redisnode.IsDenied(err) || redisnode.IsRefusedLogin(err) {
		return exit.NoRights
	}
	return exit.NoQuorum
}

// NodeError makes an error that may contain server text safe to print, and adds the fix. It
// keeps the exit status.
func NodeError(err error) error {
	if err == nil {
		return nil
	}
	code, text := exit.CodeOf(err), display.Text(err.Error())
	failed, isQuorumError := errors.AsType[*redlock.QuorumError](err)
	switch {
	case code == exit.Held && isQuorumError && errors.Is(err, redlock.ErrNoQuorum): // see exit.CodeOf
		text = "another program uses a key of " + display.Value(failed.Name) + " for a different type, such as a hash; use another name or -prefix"
	case code == exit.NoQuorum:
		text += "; check the nodes with redlock doctor"
	case code == exit.NoRights:
		text += "; check the credentials and the user's ACL"
	}
	return &exit.Error{Code: code, Err: errors.New(text)}
}

// IsGone reports whether err is a timeout or a network error, rather than a server's reply. The
// failure of one shard does not count, because the Cluster's other shards still work.
func IsGone(err error) bool {
	return err != nil && !redisnode.IsReply(err) && !errors.Is(err, cluster.ErrMigrating) && !errors.As(err, new(*cluster.ShardError))
}
