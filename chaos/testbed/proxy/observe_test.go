package proxy_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/testbed/proxy"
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
