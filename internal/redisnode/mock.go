package redisnode

import (
	"context"
	"errors"
	"net"
	"reflect"
	"strings"

	"github.com/redis/go-redis/v9"

	"github.com/quorumlock/redlock/node"
)

// A client from github.com/go-redis/redismock answers commands in a hook, and has the default
// address. A node opens its own connections, so it would take real locks on localhost:6379.

var errMock = node.ConfigError(errors.New("a mock client, as from redismock, cannot lock: use miniredis or redlocktest"))

// refuseMock is the Dialer of a node for a mock client.
func refuseMock(context.Context, string, string) (net.Conn, error) { return nil, errMock }

// isMock reports whether opt or client, which may be nil, comes from a mock.
func isMock(opt *redis.Options, client *redis.Client) bool {
	// A client whose MaxRetries is below -1 never sends a command. PushNotificationProcessor, which
	// redis.NewClient sets, distinguishes a client's options from plain options.
	if opt.PushNotificationProcessor != nil && opt.MaxRetries < -1 {
		return true
	}
	return client != nil && hasMockHook(client)
}

// hasMockHook reports whether client has a hook of redismock. Nothing else identifies a mock since
// go-redis v9.24, which turns every negative MaxRetries into 0.
//
// go-redis does not export its hooks. The result is false unless they are stored as in v9.24, in
// client.state.Load().slice.
func hasMockHook(client *redis.Client) bool {
	defer func() { _ = recover() }() // reflect panics on any other layout

	state := reflect.ValueOf(client).Elem().FieldByName("state")
	state = reflect.NewAt(state.Type().Elem(), state.UnsafePointer()) // allows method calls
	hooks := state.MethodByName("Load").Call(nil)[0].Elem().FieldByName("slice")
	for i := range hooks.Len() {
		if strings.Contains(hooks.Index(i).Elem().Type().String(), "redismock.") {
			return true
		}
	}
	return false
}
