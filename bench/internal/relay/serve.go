package relay

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"os"
	"time"

	"github.com/quorumlock/redlock/internal/testbed/reexec"
)

const role = "delay-relay"

// config is the argument of the child process.
type config struct {
	Targets []string
	RTT     time.Duration
}

func init() {
	reexec.Register(role, func(argument string) int {
		if err := serve(argument); err != nil {
			fmt.Fprintln(os.Stderr, "relay:", err)
			return 1
		}
		return 0
	})
}

// serve is the main function of the child process. It prints its addresses and relays until
// standard input is closed, which also happens if the parent dies. Any error ends the process, so
// that a broken relay fails the run instead of being measured as a client failure.
func serve(argument string) error {
	var c config
	if err := json.Unmarshal([]byte(argument), &c); err != nil {
		return err
	}
	sleep, err := newSleep()
	if err != nil {
		return err
	}
	q := newQueue(c.RTT)
	done := make(chan error)
	go func() { done <- q.deliver(sleep) }()
	var addrs []string
	for _, target := range c.Targets {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return err
		}
		addrs = append(addrs, listener.Addr().String())
		go func() { done <- accept(listener, target, q) }()
	}
	if err := json.NewEncoder(os.Stdout).Encode(addrs); err != nil {
		return err
	}
	go func() { done <- reportLag(q) }()
	return <-done
}

// reportLag answers each line of standard input with the queue's maximum lag.
func reportLag(q *queue) error {
	in, out := bufio.NewScanner(os.Stdin), json.NewEncoder(os.Stdout)
	for in.Scan() {
		if err := out.Encode(q.takeMaxLag()); err != nil {
			return err
		}
	}
	return in.Err()
}

func accept(listener net.Listener, target string, q *queue) error {
	for {
		client, err := listener.Accept()
		if err != nil {
			return err
		}
		server, err := net.Dial("tcp", target)
		if err != nil {
			return err
		}
		go q.forward(server, client)
		go func() {
			defer client.Close()
			// The wrappers keep io.Copy from using splice, which needs a pipe per connection.
			_, _ = io.Copy(struct{ io.Writer }{client}, struct{ io.Reader }{server})
		}()
	}
}
