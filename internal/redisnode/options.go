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

// connectionOptions copies only the fields that redlock.New documents, and DialTimeout for go-redis's
// default Dialer. Fields added by later go-redis versions therefore have no effect. A test fails
// until such a field is classified.
func connectionOptions(opt *redis.Options) *redis.Options {
	o := &redis.Options{
		Network:                      opt.Network,
		Addr:                         opt.Addr,
		Dialer:                       opt.Dialer,
		DialTimeout:                  opt.DialTimeout,
		TLSConfig:                    opt.TLSConfig,
		Protocol:                     opt.Protocol,
		Username:                     opt.Username,
		Password:                     opt.Password,
		CredentialsProvider:          opt.CredentialsProvider,
		CredentialsProviderContext:   opt.CredentialsProviderContext,
		StreamingCredentialsProvider: opt.StreamingCredentialsProvider,
		DB:                           opt.DB,
		ClientName:                   opt.ClientName,
		OnConnect:                    opt.OnConnect,

		MaintNotificationsConfig: &maintnotifications.Config{Mode: maintnotifications.ModeDisabled},
	}
	if field := reflect.ValueOf(o).Elem().FieldByName(authEmptyPassword); field.IsValid() {
		field.Set(reflect.ValueOf(opt).Elem().FieldByName(authEmptyPassword))
	}
	return o
}

// ownOptions returns the options for the handshake.
func ownOptions(opt *redis.Options, s Settings) *redis.Options {
	const noDeadline = -2 // open enforces ConnectTimeout by closing the socket
	o := connectionOptions(opt)
	o.Addr = cmp.Or(opt.Addr, "localhost:6379")
	o.Dialer = dialer(opt, s)
	o.Protocol = cmp.Or(opt.Protocol, 2)
	o.MaxRetries = -1
	o.DialerRetries = 1
	o.DialerRetryTimeout = 1 // go-redis v9.16 also waits after the last try
	o.DialTimeout = s.ConnectTimeout
	o.ReadTimeout = noDeadline
	o.WriteTimeout = noDeadline
	o.ReadBufferSize = minRead
	o.WriteBufferSize = maxWrite
	o.PoolSize = 1
	o.DisableIdentity = true
	if o.Network == "" {
		o.Network = "tcp"
		if strings.HasPrefix(o.Addr, "/") {
			o.Network = "unix"
		}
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
