package doctor

import (
	"context"
	"slices"
	"strings"

	"github.com/quorumlock/redlock/cmd/redlock/internal/display"
)

// What rights are for.
const (
	toLock  = "to lock"
	toQueue = "to queue"
	toFence = "to fence"
)

// rights are tried with commands that change nothing, or only the probe. KEY stands for it.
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
	{"+hget", toFence, "HGET KEY:none x"},
	{"+hset", toFence, "HSET KEY:none x x x"}, // an error in any case: a value is missing
}

const channel = "redlock:wake:doctor"

func (r *reader) readRights(ctx context.Context) {
	for _, try := range rights {
		var args []any
		for _, word := range strings.Fields(try.command) {
			args = append(args, strings.Replace(word, "KEY", r.probe, 1))
		}
		r.note(try.right, try.use, r.locks.Do(ctx, args...).Err())
	}
	listener := r.locks.Subscribe(ctx, channel)
	defer listener.Close()
	_, err := listener.Receive(ctx)
	r.note("+subscribe", toQueue, err)
}

// note keeps the right that is missing if err says so.
func (r *reader) note(right, use string, err error) {
	if !r.know("rights", right, err) || err == nil || !isDenial(err) {
		return
	}
	switch text := err.Error(); {
	case strings.Contains(text, "access") && strings.Contains(text, "channel"):
		right = "&redlock:wake:*"
	case strings.Contains(text, "access"):
		right = "~" + r.prefix + "*"
	}
	if _, ok := r.denied[right]; !ok {
		r.denied[right] = use
	}
}

// lacking returns the missing rights for a use, in order.
func (m *master) lacking(use string) string {
	var missing []string
	for right, of := range m.denied {
		if of == use {
			missing = append(missing, display.Text(right))
		}
	}
	slices.Sort(missing)
	return strings.Join(missing, " ")
}

func mayLock(_ *fleet, m *master) (level, text string) {
	if missing := m.lacking(toLock); missing != "" {
		return fail, "the lock user lacks permissions that locks need: " + missing
	}
	return "", ""
}

func mayQueue(_ *fleet, m *master) (level, text string) {
	if missing := m.lacking(toQueue); missing != "" {
		return note, "waiters poll instead of queueing, because the lock user lacks the permissions " + missing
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

func (r *reader) readPower(ctx context.Context) {
	user := r.options.Username
	if user == "" {
		user = "default"
	}
	for _, command := range []string{"FLUSHALL", "CONFIG SET maxmemory 0"} {
		args := []any{"ACL", "DRYRUN", user}
		for _, word := range strings.Fields(command) {
			args = append(args, word)
		}
		said, err := r.reads.Do(ctx, args...).Text()
		switch {
		case err != nil && isDenial(err):
			r.unread["power"] = gap{"+acl|dryrun", err}
		case err == nil && said == "OK":
			r.power = append(r.power, strings.TrimSuffix(command, " maxmemory 0"))
		}
		if err == nil || !isDenial(err) { // before Redis 7 nobody can tell
			r.facts["power"] = told
		}
	}
}
