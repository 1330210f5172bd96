package doctor

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/redis/go-redis/v9"

	"github.com/quorumlock/redlock/cmd/redlock/internal/display"
	"github.com/quorumlock/redlock/internal/redis/redisnode"
)

// The features that need permissions, as findings name them.
const (
	toLock  = "locking"
	toQueue = "queueing"
	toSkip  = "detecting dead waiters"
	toFence = "fencing"
)

// rights lists each ACL rule with a command that tests it. The commands change nothing but the
// probe key, for which KEY is a placeholder.
var rights = []struct{ right, use, command string }{
	{"+set", toLock, "SET KEY x XX PX 30000"},
	{"+get", toLock, "GET KEY"},
	{"+del", toLock, "DEL KEY:none"},
	{"+pttl", toLock, "PTTL KEY"},
	{"+pexpire", toLock, "PEXPIRE KEY 30000"},
	{"+eval", toLock, "EVAL return 1 KEY"},
	{"+evalsha", toLock, "EVALSHA 0000000000000000000000000000000000000000 1 KEY"},
	{"+script|load", toLock, "SCRIPT LOAD return"},
	{"+zadd", toQueue, "ZADD KEY:none XX 0 x"},
	{"+zrem", toQueue, "ZREM KEY:none x"},
	{"+zrange", toQueue, "ZRANGE KEY:none 0 0"},
	{"+zrank", toQueue, "ZRANK KEY:none x"},
	{"+publish", toQueue, "PUBLISH " + channel + " x"},
	{"+pubsub|numsub", toSkip, "PUBSUB NUMSUB " + channel},
	{"+hget", toFence, "HGET KEY:none x"},
	{"+hset", toFence, "HSET KEY:none x x x"}, // the last field has no value, so HSET fails without writing
}

const channel = "redlock:wake:doctor"

func (r *reader) readRights(ctx context.Context) {
	for _, try := range rights {
		r.note(try.right, try.use, r.locks.Do(ctx, r.arguments(try.command)...).Err())
	}
	if isShard(r.master) {
		// A server that lacks ASKING never sends the redirection that needs it.
		if err := r.locks.Do(ctx, "ASKING").Err(); isDenial(err) {
			r.note("+asking", toLock, err)
		}
	}
	listener := r.locks.Subscribe(ctx, channel)
	defer listener.Close()
	_, err := listener.Receive(ctx)
	r.note("+subscribe", toQueue, err)
}

// note records a missing permission or a disabled command if err reports one.
func (r *reader) note(right, use string, err error) {
	if isDisabled(err) {
		r.disabled[commandName(right)], err = use, nil
	}
	if !r.markKnown("rights", right, err) || !isDenial(err) {
		return
	}
	switch text := err.Error(); {
	case strings.Contains(text, "access") && strings.Contains(text, "channel"):
		right = "&redlock:wake:*"
	case redisnode.IsKeyDenied(err):
		right = "~" + r.prefix + "*"
	}
	if _, ok := r.denied[right]; !ok {
		r.denied[right] = use
	}
}

// neededFor returns the missing permissions or commands that the given feature needs, sorted and
// joined by sep.
func neededFor(use string, missing map[string]string, sep string) string {
	var names []string
	for name, of := range missing {
		if of == use {
			names = append(names, display.Text(name))
		}
	}
	slices.Sort(names)
	return strings.Join(names, sep)
}

// lacking returns the missing permissions for a feature such as toLock.
func (m *master) lacking(use string) string { return neededFor(use, m.denied, " ") }

// disabledCommands reports commands that the library needs and no ACL rule can enable.
func disabledCommands(_ *fleet, m *master) (level, text string) {
	var parts []string
	for _, use := range []string{toLock, toQueue, toSkip, toFence} {
		names := neededFor(use, m.disabled, ", ")
		if names == "" {
			continue
		}
		parts = append(parts, names+" (needed for "+use+")")
		if use == toLock || use == toFence && m.number("counters") > 0 {
			level = fail
		}
	}
	if parts == nil {
		return "", ""
	}
	return cmp.Or(level, note), "the server has disabled " + strings.Join(parts, "; ")
}

func mayLock(_ *fleet, m *master) (level, text string) {
	missing := m.lacking(toLock)
	if missing == "" {
		return "", ""
	}

	text = "the lock user lacks permissions that locks need: " + missing
	if strings.Contains(missing, "~") { // a key pattern
		text += " (first check that -prefix is that of your clients)"
	}
	return fail, text
}

func mayQueue(_ *fleet, m *master) (level, text string) {
	missing, optional := m.lacking(toQueue), m.lacking(toSkip)
	switch {
	case missing != "":
		return note, "waiters poll instead of queueing, because the lock user lacks the permissions " + strings.TrimSpace(missing+" "+optional)
	case optional != "":
		return note, "a dead waiter can be granted a lock while any client uses PSUBSCRIBE on redlock's channels, because the lock user lacks the permission " + optional
	}
	return "", ""
}

func mayFence(_ *fleet, m *master) (level, text string) {
	missing := m.lacking(toFence)
	switch {
	case missing == "":
		return "", ""
	case m.number("counters") > 0:
		return fail, "fencing tokens are in use, but the lock user lacks the permissions " + missing
	default:
		return note, "Options.Fencing cannot be used, because the lock user lacks the permissions " + missing
	}
}

func open(_ *fleet, m *master) (level, text string) {
	if m.open {
		return warn, "the node requires no password: any client can delete locks"
	}
	return "", ""
}

func power(_ *fleet, m *master) (level, text string) {
	if m.open || len(m.power) == 0 {
		return "", ""
	}
	return warn, "the lock user can run " + strings.Join(m.power, " and ") + ", which locks do not need"
}

// readPower asks whether the lock user could run dangerous commands.
func (r *reader) readPower(ctx context.Context) {
	user := r.options.Username
	if user == "" || r.options.Password == "" { // go-redis authenticates only with a password
		user = "default"
	}
	for _, command := range []string{"FLUSHALL", "CONFIG SET maxmemory 0"} {
		allowed, err := r.dryRun(ctx, user, command)
		if errors.Is(err, errRemoved) {
			continue
		}
		if err != nil {
			r.unread["power"] = gap{"+acl|dryrun", err}
			return
		}
		if allowed {
			r.power = append(r.power, strings.TrimSuffix(command, " maxmemory 0"))
		}
	}
	r.facts["power"] = collected
}

// errRemoved means that no user can run a command, because the server has removed it.
var errRemoved = errors.New("the command does not exist")

// dryRun reports whether the user may run the command, without executing it. ACL DRYRUN exists since
// Redis 7.
func (r *reader) dryRun(ctx context.Context, user, command string) (allowed bool, err error) {
	said, err := r.reads.Do(ctx, append([]any{"ACL", "DRYRUN", user}, r.arguments(command)...)...).Text()
	switch {
	case redis.HasErrorPrefix(err, "Command '") && strings.HasSuffix(err.Error(), "not found"):
		return false, errRemoved
	case redis.HasErrorPrefix(err, "User '"):
		return false, errOmitted // the server's ACL has no such user, as with external authentication
	default:
		return said == "OK", err
	}
}

// arguments splits a command into words, and replaces the placeholder KEY with the probe key.
func (r *reader) arguments(command string) []any {
	var args []any
	for _, word := range strings.Fields(command) {
		args = append(args, strings.Replace(word, "KEY", r.probe, 1))
	}
	return args
}
