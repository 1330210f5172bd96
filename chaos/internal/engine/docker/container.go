package docker

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ory/dockertest/v3"
	api "github.com/ory/dockertest/v3/docker"

	"github.com/quorumlock/redlock/internal/testbed/process"
)

const (
	startTimeout = 2 * time.Minute // only guards against a hang
	pollEvery    = 10 * time.Millisecond
	serverPort   = "6379/tcp"
)

// Config describes the server in a container.
type Config struct {
	// Image is the Docker image. Its entry point must be a server, or pass arguments that begin
	// with "-" to a server, as the official images do.
	Image string

	// AppendOnly makes the server sync every write to disk before it replies, so that Restart(true)
	// loses no data.
	AppendOnly bool

	// Env is the environment, as "KEY=value".
	Env []string

	// Files maps paths in the container to host files, which are mounted there read-only.
	Files map[string]string
}

func (c *Config) arguments() []string {
	args := []string{
		"--port", "6379", "--protected-mode", "no", "--dir", "/data", "--save", "",
		"--maxmemory", "64mb", "--maxmemory-policy", "noeviction", "--appendonly", "no",
	}
	if c.AppendOnly {
		args = append(args, "--appendonly", "yes", "--appendfsync", "always")
	}
	return args
}

// A Container is a server in a Docker container. It stays valid across restarts, and its methods
// are safe for concurrent use. Create a Container with [Engine.Start].
type Container struct {
	engine   *Engine
	config   Config
	hostPort int                    // if zero, Docker picks a port at every start
	addr     atomic.Pointer[string] // nil while the server is unreachable

	mu     sync.Mutex // serializes state changes, including their Docker requests
	id     string     // guarded by mu
	server string     // guarded by mu: the run_id from the last successful check
}

// Start runs a server and returns when it answers; ctx bounds that wait.
func (e *Engine) Start(ctx context.Context, config Config) (*Container, error) {
	if err := e.Has(config.Image); err != nil {
		return nil, err
	}
	hostPort, err := e.ports.reserve()
	if err != nil {
		return nil, err
	}
	c := &Container{engine: e, config: config, hostPort: hostPort}
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := c.createLocked(ctx); err != nil {
		return nil, err
	}
	return c, nil
}

// createLocked creates and starts a container. If it fails, any leftover container has the engine's
// label, so Engine.Close removes it.
func (c *Container) createLocked(ctx context.Context) error {
	e := c.engine
	repository, tag := c.config.Image, ""
	// A colon before the last slash separates a registry's port, not a tag.
	if i := strings.LastIndexByte(repository, ':'); i > strings.LastIndexByte(repository, '/') {
		repository, tag = repository[:i], repository[i+1:]
	}
	resource, err := e.pool.RunWithOptions(&dockertest.RunOptions{
		Name:       fmt.Sprintf("redlock-chaos-%s-%d", e.run, e.started.Add(1)),
		Repository: repository, Tag: tag,
		Env: c.config.Env, Cmd: c.config.arguments(), Networks: []*dockertest.Network{{Network: e.network.Network}},
		ExposedPorts: []string{serverPort},
		PortBindings: map[api.Port][]api.PortBinding{serverPort: {{HostIP: "127.0.0.1", HostPort: strconv.Itoa(c.hostPort)}}},
		Labels:       map[string]string{Label: e.run},
	}, func(host *api.HostConfig) {
		host.PublishAllPorts = false // publish on loopback only
		for target, source := range c.config.Files {
			host.Mounts = append(host.Mounts, api.HostMount{Type: "bind", Source: source, Target: target, ReadOnly: true})
		}
	})
	if err != nil {
		return fmt.Errorf("docker: start %s: %w", c.config.Image, err)
	}
	c.id = resource.Container.ID
	return c.readyLocked(ctx)
}

// readyLocked waits until the server answers, and records its address.
func (c *Container) readyLocked(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	for {
		it, err := c.engine.pool.Client.InspectContainerWithContext(c.id, ctx)
		if err == nil && !it.State.Running {
			return fmt.Errorf("docker: %s ended with status %d:\n%s", c.config.Image, it.State.ExitCode, c.log(ctx))
		}
		if err == nil {
			err = c.identifyLocked(it)
		}
		if err == nil {
			return nil
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("docker: start %s: %w", c.config.Image, errors.Join(ctx.Err(), err))
		case <-time.After(pollEvery):
		}
	}
}

// identifyLocked records the server's address and run_id if the server is ready.
func (c *Container) identifyLocked(it *api.Container) error {
	bindings := it.NetworkSettings.Ports[serverPort]
	if len(bindings) == 0 {
		return errors.New("no port is published")
	}
	addr := bindings[0].HostIP + ":" + bindings[0].HostPort
	if _, err := process.Do(addr, "PING"); err != nil { // unlike INFO, PING fails while data loads
		return err
	}
	server, err := runID(addr)
	if err != nil {
		return err
	}
	c.server = server
	c.addr.Store(&addr)
	return nil
}

// runID returns the server's run_id, which changes with every start.
func runID(addr string) (string, error) {
	reply, err := process.Do(addr, "INFO", "server")
	if err != nil {
		return "", err
	}
	info, _ := reply.(string)
	_, rest, ok := strings.Cut(info, "run_id:")
	id, _, _ := strings.Cut(rest, "\r\n")
	if !ok || id == "" {
		return "", fmt.Errorf("docker: INFO without a run_id: %q", info)
	}
	return id, nil
}

// log returns the last 20 lines of the container's output.
func (c *Container) log(ctx context.Context) string {
	var b strings.Builder
	_ = c.engine.pool.Client.Logs(api.LogsOptions{
		Context: ctx, Container: c.id, OutputStream: &b, ErrorStream: &b, Stdout: true, Stderr: true, Tail: "20",
	})
	return b.String()
}

// Addr returns the server's host:port on this machine, which may change after Restart or Join. It
// returns "" while the container is down or disconnected.
func (c *Container) Addr() string {
	if addr := c.addr.Load(); addr != nil {
		return *addr
	}
	return ""
}

// Kill sends SIGKILL to the server and waits for it to exit. It returns nil if the server has
// already exited.
func (c *Container) Kill() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.killLocked()
}

func (c *Container) killLocked() error {
	c.addr.Store(nil)
	ctx, cancel := context.WithTimeout(context.Background(), requestTimeout)
	defer cancel()
	client := c.engine.pool.Client
	err := client.KillContainer(api.KillContainerOptions{ID: c.id, Signal: api.SIGKILL, Context: ctx})
	var ended *api.ContainerNotRunning
	if err != nil && !errors.As(err, &ended) {
		return fmt.Errorf("docker: kill: %w", err)
	}
	if _, err := client.WaitContainerWithContext(c.id, ctx); err != nil {
		return fmt.Errorf("docker: kill: %w", err)
	}
	return nil
}

// Restart kills the server if it is running and starts it again. If keep is true, the server keeps
// its data folder; otherwise it gets a new container. A server without AppendOnly loses its keys
// either way. Restart fails if the server's run_id has not changed.
func (c *Container) Restart(keep bool) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := c.killLocked(); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), requestTimeout)
	defer cancel()
	before, client := c.server, c.engine.pool.Client
	var err error
	if keep {
		if err = client.StartContainerWithContext(c.id, nil, ctx); err == nil {
			err = c.readyLocked(ctx)
		}
	} else if err = removeContainer(ctx, client, c.id); err == nil {
		err = c.createLocked(ctx)
	}
	if err == nil && c.server == before {
		err = errors.New("the server that answers is the one from before")
	}
	if err != nil {
		return fmt.Errorf("docker: restart: %w", err)
	}
	return nil
}

// Pause freezes the container: connections are accepted, nothing is answered.
func (c *Container) Pause() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := c.engine.pool.Client.PauseContainer(c.id); err != nil {
		return fmt.Errorf("docker: pause: %w", err)
	}
	return nil
}

// Resume ends a pause. It does nothing to a container that is not paused.
func (c *Container) Resume() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if state, err := c.stateLocked(); err != nil || !state.Paused {
		return err
	}
	if err := c.engine.pool.Client.UnpauseContainer(c.id); err != nil {
		return fmt.Errorf("docker: resume: %w", err)
	}
	return nil
}

// Cut disconnects the container from its network. The server keeps running, but its connections end
// and its port becomes unreachable.
func (c *Container) Cut() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.addr.Store(nil)
	err := c.engine.pool.Client.DisconnectNetwork(c.engine.network.Network.ID, api.NetworkConnectionOptions{Container: c.id})
	if err != nil {
		return fmt.Errorf("docker: cut: %w", err)
	}
	return nil
}

// Join reconnects the container to its network and waits until the server answers. It fails if the
// server has restarted since Cut.
func (c *Container) Join() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	before := c.server
	err := c.engine.pool.Client.ConnectNetwork(c.engine.network.Network.ID, api.NetworkConnectionOptions{Container: c.id})
	if err == nil {
		err = c.readyLocked(context.Background())
	}
	if err == nil && c.server != before {
		err = errors.New("the server has restarted meanwhile")
	}
	if err != nil {
		return fmt.Errorf("docker: join: %w", err)
	}
	return nil
}

// A State is the state of a container as Docker reports it.
type State struct {
	Running bool // also true while paused
	Paused  bool
	Joined  bool // connected to a network
}

// State returns the container's current state.
func (c *Container) State() (State, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.stateLocked()
}

func (c *Container) stateLocked() (State, error) {
	it, err := c.engine.pool.Client.InspectContainer(c.id)
	if err != nil {
		return State{}, fmt.Errorf("docker: inspect: %w", err)
	}
	return State{Running: it.State.Running, Paused: it.State.Paused, Joined: len(it.NetworkSettings.Networks) > 0}, nil
}
