package redisnode

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"

	"github.com/redis/go-redis/v9"

	"github.com/quorumlock/redlock/node"
)

// A replyError is an error reply from the server. It implements redis.Error.
type replyError string

func (e replyError) Error() string { return string(e) }
func (replyError) RedisError()     {}

// isReply reports whether err is an error reply from the server.
func isReply(err error) bool {
	var reply redis.Error
	return errors.As(err, &reply)
}

// nodeError replaces a network timeout with node.ErrTimeout.
func nodeError(err error) error {
	if isTimeout(err) {
		return node.ErrTimeout
	}
	return err
}

// explain adds a hint to err, and marks it as a configuration error if it is one. A refused login
// is not, if the next connection asks a credentials provider again.
func (s *sender) explain(err error) error {
	err = s.hint(err)
	retriesLogin := asksProvider(s.options) && (!s.settings.StrictLogin || s.connections.Load() > 0)
	if IsRefusedLogin(err) && retriesLogin || !isConfig(err) {
		return err
	}
	return node.ConfigError(err)
}

// hint adds the likely cause to err, if that is a mistake in the address.
func (s *sender) hint(err error) error {
	switch {
	case (IsRefusedLogin(err) || IsDenied(err)) && CheckUser(s.options) != nil:
		return fmt.Errorf("%w (%s)", err, errNoPassword.Error())
	case hasReply(err, clusterReplies):
		return fmt.Errorf("%w (a Cluster needs ?cluster=true)", err)
	case hasReply(err, []string{notACluster}):
		return fmt.Errorf("%w (remove ?cluster=true)", err)
	default:
		return err
	}
}

// Errors that waiting cannot cure: they last until somebody changes the
// configuration of a server or of the client. All others may pass, such as LOADING,
// READONLY, OOM, BUSY, MISCONF or a refused connection.

// configReplies begin such replies of servers.
var configReplies = slices.Concat(deniedReplies, clusterReplies, []string{
	"WRONGTYPE", "DENIED", "NOPROTO",
	"ERR DB index is out of range", "ERR invalid DB index",
	"ERR unknown command", notACluster,
})

const notACluster = "ERR This instance has cluster support disabled"

// clusterReplies are the prefixes of replies that show a plain address to be a server of a Cluster.
var clusterReplies = []string{"MOVED", "CROSSSLOT", "ERR SELECT is not allowed in cluster mode"}

// deniedReplies are the prefixes of replies that report a missing permission.
var deniedReplies = []string{
	"NOPERM",
	"ERR ACL failure in script", "ERR The user executing the script can't", // NOPERM in a script, from Redis 7.2 on and before
}

// loginReplies begin those that a credentials provider may cure: asked again, it
// may return another password.
var loginReplies = []string{
	"NOAUTH", "WRONGPASS", "ERR invalid password", "ERR AUTH", "ERR Client sent AUTH", "ERR operation not permitted",
}

// scriptFailed begins the replies in which Redis before 7 wraps what a command of a
// script was told, as in "ERR Error running script (call to f_...): @user_script:1:
// -NOPERM this user has no permissions ...".
const scriptFailed = "ERR Error running script"

// isConfig reports whether err, or an error that it wraps, is one that waiting cannot
// cure.
func isConfig(err error) bool {
	return hasReply(err, configReplies) || IsRefusedLogin(err) || isTLSConfig(err)
}

// hasReply reports whether err, or an error that it wraps, begins with one of the
// prefixes, or reports one from inside a script.
func hasReply(err error, prefixes []string) bool {
	for ; err != nil; err = errors.Unwrap(err) {
		text := err.Error()
		inside := func(prefix string) bool {
			return strings.Contains(text, ": "+prefix) || strings.Contains(text, ": -"+prefix)
		}
		if strings.HasPrefix(text, scriptFailed) && slices.ContainsFunc(prefixes, inside) {
			return true
		}
		if slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(text, prefix) }) {
			return true
		}
	}
	return false
}

// isTLSConfig reports whether err is about certificates, or about TLS on one side
// only.
func isTLSConfig(err error) bool {
	var (
		certificate *tls.CertificateVerificationError
		invalid     x509.CertificateInvalidError
		host        x509.HostnameError
		authority   x509.UnknownAuthorityError
		roots       x509.SystemRootsError
		record      tls.RecordHeaderError
		alert       *net.OpError // an alert of either side is one
	)
	return errors.Is(err, errWantsTLS) || errors.Is(err, errWantsPlaintext) ||
		errors.As(err, &certificate) || errors.As(err, &invalid) || errors.As(err, &host) || errors.As(err, &authority) ||
		errors.As(err, &roots) || errors.As(err, &record) || errors.As(err, &alert) && isAlert(alert)
}

func isAlert(err *net.OpError) bool { return err.Op == "remote error" || err.Op == "local error" }

// asksProvider reports whether each connection asks a provider for its credentials.
func asksProvider(opt *redis.Options) bool {
	return opt.CredentialsProvider != nil || opt.CredentialsProviderContext != nil || opt.StreamingCredentialsProvider != nil
}
