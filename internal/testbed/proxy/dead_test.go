package proxy_test

import (
	"testing"
	"time"

	"github.com/quorumlock/redlock/internal/testbed/proxy"
)

func TestADeadConnectionIsClosedWhenItsFaultEnds(t *testing.T) {
	for name, fault := range map[string]proxy.Fault{
		"drop-request":         {Kind: proxy.DropRequest},
		"drop-reply":           {Kind: proxy.DropReply},
		"blackhole":            {Kind: proxy.Blackhole},
		"blackhole of replies": {Kind: proxy.Blackhole, Direction: proxy.ToClient},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T, _ backend, p *proxy.Proxy) {
				p.CloseDeadConnections()
				idle, old := dial(t, p), dial(t, p)
				idle.silent()

				remove := p.Add(fault)
				young := dial(t, p)
				for _, w := range []*wire{old, young} {
					w.send("PING")
					w.silent()
				}

				remove()
				old.eof()
				young.eof()
				idle.send("PING")
				idle.expect("+PONG\n")
			})
		})
	}
}

func TestClosingAConnectionThatLostRepliesLosesNoRequest(t *testing.T) {
	inBubble(t, func(t *testing.T, server backend, p *proxy.Proxy) {
		p.CloseDeadConnections()
		remove := p.Add(proxy.Fault{Kind: proxy.DropReply})
		w := dial(t, p)
		w.send("SET a 1")
		requireReply(t, "1", server, "GET", "a")

		remove()
		w.eof()
		w.send("DEL a")
		requireReply(t, nil, server, "GET", "a")
	})
}

func TestAForgottenConnectionIsNeverClosed(t *testing.T) {
	inBubble(t, func(t *testing.T, _ backend, p *proxy.Proxy) {
		p.CloseDeadConnections()
		remove := p.Add(proxy.Fault{Kind: proxy.Forget, Min: time.Second})
		w := dial(t, p)
		time.Sleep(2 * time.Second)
		w.send("PING")
		w.silent()

		remove()
		w.silent()
	})
}
