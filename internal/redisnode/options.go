package redisnode

import (
	"cmp"
	"net"
	"net/netip"
	"reflect"
	"strings"

	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/maintnotifications"
)

// authEmptyPassword is a field of redis.Options that the oldest supported go-redis lacks.
const authEmptyPassword = "AuthEmptyPassword"

// ownOptions returns the options for the handshake. It copies only the fields that
// redlock.New documents, so fields added by later go-redis versions have no effect. A test
// fails until such a field is classified.
func ownOptions(opt *redis.Options, s Settings) *redis.Options {
	const noDeadline = -2 // open enforces ConnectTimeout by closing the socket
	o := &redis.Options{
		Network:                      opt.Network,
		Addr:                         cmp.Or(opt.Addr, "localhost:6379"),
		Dialer:                       dialer(opt, s),
		TLSConfig:                    opt.TLSConfig,
		Protocol:                     cmp.Or(opt.Protocol, 2),
		Username:                     opt.Username,
		Password:                     opt.Password,
		CredentialsProvider:          opt.CredentialsProvider,
		CredentialsProviderContext:   opt.CredentialsProviderContext,
		StreamingCredentialsProvider: opt.StreamingCredentialsProvider,
		DB:                           opt.DB,
		ClientName:                   opt.ClientName,
		OnConnect:                    opt.OnConnect,

		MaxRetries:               -1,
		DialerRetries:            1,
		DialerRetryTimeout:       1, // go-redis v9.16 also waits after the last try
		DialTimeout:              s.ConnectTimeout,
		ReadTimeout:              noDeadline,
		WriteTimeout:             noDeadline,
		ReadBufferSize:           minRead,
		WriteBufferSize:          maxWrite,
		PoolSize:                 1,
		DisableIdentity:          true,
		MaintNotificationsConfig: &maintnotifications.Config{Mode: maintnotifications.ModeDisabled},
	}
	if o.Network == "" {
		o.Network = "tcp"
		if strings.HasPrefix(o.Addr, "/") {
			o.Network = "unix"
		}
	}
	if field := reflect.ValueOf(o).Elem().FieldByName(authEmptyPassword); field.IsValid() {
		field.Set(reflect.ValueOf(opt).Elem().FieldByName(authEmptyPassword))
	}
	return o
}

// addressOf returns the address that go-redis would dial, with host names in lower case and IPv6
// addresses in their short form, so that two spellings of an address compare equal.
func addressOf(opt *redis.Options) string {
	addr := opt.Addr
	if opt.Network == "unix" || strings.HasPrefix(addr, "/") {
		return addr
	}
	if host, port, err := net.SplitHostPort(addr); err == nil {
		if ip, err := netip.ParseAddr(host); err == nil {
			return net.JoinHostPort(ip.Unmap().String(), port)
		}
	}
	return strings.ToLower(addr)
}
