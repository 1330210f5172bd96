package main

import (
	"context"
	"errors"
	"io"
	"net"
	"time"

	"github.com/quorumlock/redlock/internal/testkit/embedded"
)

// masters are in-process Redis masters that the server processes reach on loopback ports.
type masters struct {
	nodes     []*embedded.Node
	stopNodes func()
	listeners []net.Listener
}

func startMasters(n int) (*masters, error) {
	m := new(masters)
	m.nodes, m.stopNodes = embedded.Start(n)
	for _, node := range m.nodes {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return nil, errors.Join(err, m.stop())
		}
		m.listeners = append(m.listeners, l)
		go serve(l, node)
	}
	return m, nil
}

// urls returns the URLs of the masters. protocol=2 turns tracking off, so that a holder learns of a lost
// key too late, as after a hidden failover. Only the database can then stop its writes.
func (m *masters) urls() (urls []string) {
	for _, l := range m.listeners {
		urls = append(urls, "redis://"+l.Addr().String()+"?protocol=2")
	}
	return urls
}

// loseData deletes all data on the first n masters.
func (m *masters) loseData(n int) {
	for _, node := range m.nodes[:n] {
		node.Forget()
	}
}

// advance moves the clocks of all masters forward by d.
func (m *masters) advance(d time.Duration) {
	for _, node := range m.nodes {
		node.Clock().Step(d)
	}
}

func (m *masters) stop() error {
	var err error
	for _, l := range m.listeners {
		err = errors.Join(err, l.Close())
	}
	m.stopNodes()
	return err
}

// serve proxies connections to node until the listener is closed.
func serve(l net.Listener, node *embedded.Node) {
	for {
		client, err := l.Accept()
		if err != nil {
			return
		}
		inside, err := node.Dial(context.Background())
		if err != nil {
			_ = client.Close()
			continue
		}
		go forward(client, inside)
		go forward(inside, client)
	}
}

// forward copies until either connection is closed, and then closes both.
func forward(to, from net.Conn) {
	_, _ = io.Copy(to, from)
	_ = to.Close()
	_ = from.Close()
}
