package cluster

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"strings"
	"time"

	"github.com/quorumlock/redlock/internal/testbed/process"
	"github.com/quorumlock/redlock/internal/testbed/scratch"
	"github.com/quorumlock/redlock/internal/testbed/skew"
)

// NewProcess returns a cluster of server processes, which are killed and paused with signals. Clock
// faults need a C compiler. Binaries are assigned to nodes round-robin, and the default is
// redis-server. Unless s.Plain is set, the clients use TLS with node 2, if its binary supports TLS,
// and RESP2 with node 3, which therefore reports no changes to keys.
func NewProcess(s Setup, binaries []string) (Cluster, error) {
	var servers []server
	for i := range s.Plan.Nodes {
		binary := ""
		if len(binaries) > 0 {
			binary = binaries[i%len(binaries)]
		}
		n, err := startServer(binary, i == 1 && !s.Plain)
		if err != nil && strings.Contains(err.Error(), "tls-port") { // built without TLS
			n, err = startServer(binary, false)
		}
		if err != nil {
			return nil, errors.Join(err, closeAll(servers))
		}
		if i == 2 && !s.Plain {
			n.protocol = 2
		}
		servers = append(servers, n)
	}
	return newProxied(s, servers)
}

type processServer struct {
	*process.Server
	skewedClock
	folder    *scratch.Folder
	authority *process.Authority // nil if the server does not use TLS
	protocol  int                // RESP version for clients; 0 means the default
}

func startServer(binary string, secure bool) (_ *processServer, err error) {
	folder, err := scratch.New()
	if err != nil {
		return nil, err
	}
	n := &processServer{folder: folder}
	defer func() {
		if err != nil {
			err = errors.Join(err, n.close())
		}
	}()
	config := process.Config{AppendOnly: true}
	if binary != "" {
		config.Command = []string{binary}
	}
	if secure {
		if n.authority, err = process.NewAuthority(folder.Path()); err != nil {
			return nil, err
		}
		config.TLS = n.authority
	}
	if n.control, n.unavailable = skew.New(folder.Path()); n.unavailable == nil {
		config.Env = n.control.Env()
	}
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	n.Server, err = process.Start(ctx, config)
	return n, err
}

func (n *processServer) dial(ctx context.Context) (net.Conn, error) {
	if n.authority != nil {
		d := tls.Dialer{Config: n.authority.Client()}
		return d.DialContext(ctx, "tcp", n.SecureAddr())
	}
	var d net.Dialer
	return d.DialContext(ctx, "tcp", n.Addr())
}

// secure implements [secured].
func (n *processServer) secure() *tls.Config {
	if n.authority == nil {
		return nil
	}
	return n.authority.Server()
}

// contact implements [guarded].
func (n *processServer) contact() Contact {
	c := Contact{Protocol: n.protocol}
	if n.authority != nil {
		c.CA = n.authority.PEM
	}
	return c
}

func (n *processServer) kill() error           { return n.Kill() }
func (n *processServer) start(keep bool) error { return n.Restart(keep) }
func (n *processServer) pause() error          { return n.Pause() }
func (n *processServer) resume() error         { return n.Resume() }

func (n *processServer) fill() error           { return n.Fill() }
func (n *processServer) free() error           { return n.Free() }
func (n *processServer) isFull() (bool, error) { return n.Full() }

func (n *processServer) flush() error {
	_, err := n.Do("FLUSHALL")
	return err
}

func (n *processServer) remove(keys []string) error {
	_, err := n.Do(append([]string{"DEL"}, keys...)...)
	return err
}

func (n *processServer) flushScripts() error {
	_, err := n.Do("SCRIPT", "FLUSH")
	return err
}

func (n *processServer) isDown() (bool, error) { return !n.Alive(), nil }

func (n *processServer) isPaused() (bool, error) { return n.Paused() }

func (n *processServer) offset() (time.Duration, error) {
	offset, _, err := skew.Offset(n.Addr())
	return offset, err
}

func (n *processServer) get(key string) (value string, ttl time.Duration, ok bool, err error) {
	return process.Look(n.Addr(), key)
}

func (n *processServer) close() error {
	var errs []error
	if n.Server != nil {
		errs = append(errs, n.Stop())
	}
	errs = append(errs, n.skewedClock.close())
	return errors.Join(append(errs, n.folder.Remove())...)
}
