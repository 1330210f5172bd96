package redisnode

import (
	"errors"
	"reflect"

	"github.com/redis/go-redis/v9"
)

// errNoPassword omits the user name, which may really be a password whose colon is missing in the
// URL. The message is short enough to follow NOAUTH in the summary of a redlock.QuorumError.
var errNoPassword = errors.New("user name without a password: write redis://[USER]:PASSWORD@HOST")

// CheckUser returns an error if opt names a user that go-redis ignores for lack of a password.
// Such a node still works if the server's default user needs no password.
func CheckUser(opt *redis.Options) error {
	if opt.Username == "" || opt.Username == "default" || opt.Password != "" || opt.OnConnect != nil || asksProvider(opt) {
		return nil
	}
	if field := reflect.ValueOf(opt).Elem().FieldByName(authEmptyPassword); field.IsValid() && field.Bool() {
		return nil
	}
	return errNoPassword
}

// IsRefusedLogin reports whether err says that the server rejected the client's credentials.
// With a credentials provider, such an error does not wrap node.ErrConfig.
func IsRefusedLogin(err error) bool { return hasReply(err, loginReplies) }

// IsDenied reports whether err says that the user lacks a permission. Such an error wraps
// node.ErrConfig only after a new connection has received the same denial.
func IsDenied(err error) bool { return hasReply(err, deniedReplies) }
