package proxy_test

import (
	"fmt"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/internal/testbed/proxy"
	"github.com/quorumlock/redlock/internal/testkit/embedded"
)

func TestAnObserverSeesEachCommandWithItsReplyAndFault(t *testing.T) {
	for kind, want := range map[proxy.Kind]string{
		proxy.DropRequest: `[SET k v] "" drop-request`,
		proxy.Blackhole:   `[SET k v] "" drop-request`,
		proxy.Reset:       `[SET k v] "" reset`,
		proxy.ErrorReply:  `[SET k v] "" error-reply`,
		proxy.DropReply:   `[SET k v] "+OK\r\n" drop-reply`,
		proxy.Duplicate:   `[SET k v] "+OK\r\n" `,
	} {
		inBubble(t, func(t *testing.T, _ backend, p *proxy.Proxy) {
			seen := make(chan string, 10)
			p.Observe(func(args []string) func([]byte, proxy.Kind) {
				return func(reply []byte, fault proxy.Kind) { seen <- fmt.Sprintf("%v %q %s", args, reply, fault) }
			})
			w := dial(t, p)
			w.send("INCR n")
			require.Equal(t, `[INCR n] ":1\r\n" `, <-seen)

			fault := proxy.Fault{Kind: kind}
			if kind == proxy.ErrorReply {
				fault.Reply = "LOADING"
			}
			p.Add(fault)
			w.send("SET k v")
			require.Equal(t, want, <-seen, kind)
		})
	}
}

// A report needs the reply to explain what a late request has done.
func TestAnObserverSeesTheReplyToAClientThatHasLeft(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes, stop := embedded.Start(1)
		t.Cleanup(stop)
		p := proxy.New(nodes[0].Dial, 1)
		t.Cleanup(func() { require.NoError(t, p.Close()) })
		seen := make(chan string, 2)
		p.Observe(func([]string) func([]byte, proxy.Kind) {
			return func(reply []byte, _ proxy.Kind) { seen <- string(reply) }
		})

		w := dial(t, p)
		nodes[0].Hang()
		w.send("INCR n")
		w.send("INCR n")
		require.NoError(t, w.Close())
		synctest.Wait()
		nodes[0].Resume()
		synctest.Wait()

		require.Len(t, seen, 2)
		require.Equal(t, ":1\r\n", <-seen)
		require.Equal(t, ":2\r\n", <-seen)
	})
}
