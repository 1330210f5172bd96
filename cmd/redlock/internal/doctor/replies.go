package doctor

import (
	"errors"
	"regexp"
	"strings"

	"github.com/redis/go-redis/v9"

	"github.com/quorumlock/redlock/internal/redis/redisnode"
)

// errOmitted means that a command succeeded but its reply lacks the fact.
var errOmitted = errors.New("not in the reply")

// isDenial reports whether the user's ACL forbids a command, a key or a channel.
func isDenial(err error) bool { return redis.HasErrorPrefix(err, "NOPERM") }

// isRedirect reports whether another master of a Cluster has the key.
func isRedirect(err error) bool {
	return redis.HasErrorPrefix(err, "MOVED") || redis.HasErrorPrefix(err, "ASK")
}

var (
	// disabledReply matches how Redis, proxies and managed services reject a command that they
	// do not offer. Any other error may be temporary, so it leaves the check unknown.
	disabledReply = regexp.MustCompile(`(?i)^ERR .*(unknown (sub)?command|unsupported|not (support|allowed|available)|disabled)`)

	// handshakeReply matches errors from connection setup, which go-redis returns as the error
	// of the first command.
	handshakeReply = regexp.MustCompile(`(?i)auth|\bselect\b`)
)

// isDisabled reports whether the server does not offer a command, whatever the user's ACL.
func isDisabled(err error) bool {
	if !redisnode.IsReply(err) {
		return false
	}
	text := redisnode.WithoutArguments(err).Error()
	return disabledReply.MatchString(text) && !handshakeReply.MatchString(text)
}

// errorText returns the message of err without passwords.
func (m *master) errorText(err error) string {
	if !redisnode.IsReply(err) {
		return err.Error()
	}
	text := redisnode.WithoutArguments(err).Error()
	for _, password := range m.passwords {
		if password != "" {
			text = strings.ReplaceAll(text, password, "***")
		}
	}
	return text
}
