package doctor

import (
	"context"
	"errors"
	"io"
	"net"

	"github.com/redis/go-redis/v9"

	"github.com/quorumlock/redlock/cmd/redlock/internal/display"
	"github.com/quorumlock/redlock/internal/redis/redisnode"
)

const (
	withoutTracking = "a holder notices a flush, an eviction or a DEL only at its next extension"

	allowTracking = "Locks still work. Use a server or proxy that supports HELLO 3 and CLIENT TRACKING, " +
		"or make sure that nothing flushes or evicts keys."
)

// untracked reports the masters that cannot tell a holder that its key has changed.
func untracked(_ *fleet, known []*master) (found []finding) {
	for _, m := range known {
		if m.untracked.Text != "" {
			found = addNode(found, m.untracked, m.name)
		}
	}
	return found
}

// readTracking tries the commands with which a holder starts and suspends tracking. It has its own
// client, because the other checks need RESP2, and a proxy may close the connection.
func (r *reader) readTracking(ctx context.Context) {
	var err error
	if r.options.Protocol == 2 {
		r.untracked = finding{Level: note, Text: "the address has protocol=2, so " + withoutTracking,
			Fix: "Remove that parameter from every client, unless the server or a proxy needs it."}
	} else {
		r.untracked, err = r.tryTracking(ctx)
	}
	r.record("tracking", collected, "+client|tracking", err)
}

// tryTracking returns the zero finding if the server tracks keys, and an error if the result is unknown.
func (r *reader) tryTracking(ctx context.Context) (finding, error) {
	client := r.client(r.options)
	defer client.Close()
	conn := client.Conn()
	defer conn.Close()

	// Log in first, so that a failure to connect is not taken for a refusal of the next command.
	if err := conn.Ping(ctx).Err(); err != nil && !isDenial(err) && !isDisabled(err) {
		return finding{}, err
	}

	hello, err := conn.Do(ctx, "HELLO", 3).Result()
	_, isRESP3 := hello.(map[any]any)
	switch {
	case isHangUp(err): // clients fall back to RESP2 only after an error reply
		return finding{Level: fail, Text: "the server or a proxy closes the connection at HELLO 3, so clients cannot connect",
			Fix: "Add ?protocol=2 to the address on every client."}, nil
	case err != nil && !isRefusal(err):
		return finding{}, err
	case !isRESP3:
		return trackingWarning("the server does not support HELLO 3", allowTracking), nil
	}

	err = conn.Do(ctx, "CLIENT", "TRACKING", "ON").Err()
	if err == nil {
		err = conn.Do(ctx, "CLIENT", "TRACKING", "ON", "OPTIN").Err()
	}
	switch {
	case isDenial(err):
		return trackingWarning("the lock user lacks the permission +client|tracking", "Locks still work. Grant the permission "+inConfiguration+"."), nil
	case isRefusal(err):
		return trackingWarning("the server refuses CLIENT TRACKING ("+display.Text(r.errorText(err))+")", allowTracking), nil
	case isHangUp(err):
		return trackingWarning("the server or a proxy closes the connection at CLIENT TRACKING",
			allowTracking+" With ?protocol=2 in the address, clients do not send that command."), nil
	default:
		return finding{}, err
	}
}

func trackingWarning(cause, fix string) finding {
	return finding{Level: warn, Text: cause + ", so " + withoutTracking, Fix: fix}
}

// isRefusal reports whether err is an error reply, other than that of a server that is briefly unavailable.
func isRefusal(err error) bool {
	return redisnode.IsReply(err) && !redis.HasErrorPrefix(err, "BUSY") && !redis.HasErrorPrefix(err, "LOADING")
}

// isHangUp reports whether the peer has closed or reset the connection instead of replying.
func isHangUp(err error) bool {
	if failed, ok := errors.AsType[*net.OpError](err); ok {
		return failed.Op == "read" && !failed.Timeout()
	}
	return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF)
}
