package proxy_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/internal/testbed/proxy"
)

func TestFaultsAsGoRedisSeesThem(t *testing.T) {
	server, _ := start(t)
	const wait = 200 * time.Millisecond // the client's timeout
	set := []string{"SET"}
	for _, test := range []struct {
		fault   proxy.Fault
		want    error // nil if the SET succeeds
		applied bool  // the key is set when the SET call returns
		later   bool  // the key is set eventually
	}{
		{proxy.Fault{Kind: proxy.Latency, Commands: set, Min: time.Millisecond}, nil, true, true},
		{proxy.Fault{Kind: proxy.Latency, Commands: set, Min: 2 * wait, Direction: proxy.ToServer}, os.ErrDeadlineExceeded, false, true},
		{proxy.Fault{Kind: proxy.Latency, Commands: set, Min: 2 * wait, Direction: proxy.ToClient}, os.ErrDeadlineExceeded, true, true},
		{proxy.Fault{Kind: proxy.Bandwidth, Rate: 1 << 20}, nil, true, true},
		{proxy.Fault{Kind: proxy.Slice, Size: 1}, nil, true, true},
		{proxy.Fault{Kind: proxy.Blackhole}, os.ErrDeadlineExceeded, false, false},
		{proxy.Fault{Kind: proxy.Blackhole, Direction: proxy.ToClient}, os.ErrDeadlineExceeded, true, true},
		{proxy.Fault{Kind: proxy.Hold}, os.ErrDeadlineExceeded, false, true},
		{proxy.Fault{Kind: proxy.DropRequest}, os.ErrDeadlineExceeded, false, false},
		{proxy.Fault{Kind: proxy.DropReply}, os.ErrDeadlineExceeded, true, true},
		{proxy.Fault{Kind: proxy.EOFAfterApply}, io.EOF, true, true},
		{proxy.Fault{Kind: proxy.Cut}, nil, true, true},
		{proxy.Fault{Kind: proxy.Reset}, io.EOF, false, false}, // go-redis ignores the reset and reads again
		{proxy.Fault{Kind: proxy.LateDeliver, Min: 2 * wait}, os.ErrDeadlineExceeded, false, true},
		{proxy.Fault{Kind: proxy.Duplicate}, nil, true, true},
		{proxy.Fault{Kind: proxy.Refuse}, nil, true, true},
	} {
		check := func(t *testing.T, server backend, p *proxy.Proxy, timeout time.Duration) {
			key := t.Name()
			client := connect(t, optionsFor(p))
			require.NoError(t, client.Ping(t.Context()).Err())
			p.Add(test.fault)
			ctx, cancel := context.WithTimeout(t.Context(), timeout)
			defer cancel()
			err := client.Set(ctx, key, "v", time.Minute).Err()
			value, look := server.Do("GET", key)
			require.NoError(t, look)
			if test.want == nil {
				require.NoError(t, err)
			} else {
				require.ErrorIs(t, err, test.want)
			}
			require.Equal(t, test.applied, value != nil)
			require.Positive(t, p.Counts()[test.fault.Kind])

			p.Heal()
			require.Eventually(t, func() bool { // Cut may be about to close its connection
				return client.Set(t.Context(), "other", "v", time.Minute).Err() == nil
			}, hangGuard, time.Millisecond)
			if test.later {
				eventually(t, "v", server, "GET", key)
			} else {
				requireReply(t, nil, server, "GET", key)
			}
		}
		t.Run(fmt.Sprint(test.fault.Kind, test.fault.Direction), func(t *testing.T) {
			if errors.Is(test.want, os.ErrDeadlineExceeded) {
				inBubble(t, func(t *testing.T, server backend, p *proxy.Proxy) { check(t, server, p, wait) })
				return
			}
			check(t, server, startProxy(t, server.Addr()), hangGuard)
		})
	}
}
