// Package docker runs Redis and Valkey servers in containers, each with its own address. A
// container can be killed, paused, disconnected, and restarted with or without its data.
//
//	e, err := docker.Open()
//	defer e.Close()
//	c, err := e.Start(ctx, docker.Config{Image: "redis:8"})
//
// An [Engine] labels every container and network that it creates. They are removed by Close, or
// soon after this process exits, even after a crash. Other Docker resources are never touched.
package docker

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ory/dockertest/v3"
	api "github.com/ory/dockertest/v3/docker"

	"github.com/quorumlock/redlock/internal/testbed/port"
)

// ErrUnavailable means that there is no usable Docker engine, or that the image is missing. The
// error that wraps it gives the details.
var ErrUnavailable = errors.New("docker: containers cannot run here")

// Label is on every container and every network that this package makes. Its
// value is different for every [Engine].
const Label = "com.github.quorumlock.redlock.chaos"

// requestTimeout guards against a hang in a request to the engine.
const requestTimeout = 2 * time.Minute

// An Engine makes containers in a network of their own. Its methods are safe for
// concurrent use. Use [Open].
type Engine struct {
	pool    *dockertest.Pool
	run     string // the value of Label for this engine
	network *dockertest.Network
	reaper  *reaper
	started atomic.Int64 // number of containers created
	ports   *hostPorts
}

// hostPorts holds the ports reserved for an engine's containers.
type hostPorts struct {
	mu       sync.Mutex
	reserved []*port.Reservation // guarded by mu
}

// Open connects to the local Docker engine (DOCKER_HOST, or the default socket) and creates a
// network. The caller must call Close. Without an engine the error is [ErrUnavailable].
func Open() (_ *Engine, err error) {
	pool, err := connect()
	if err != nil {
		return nil, err
	}
	e := &Engine{pool: pool, run: strings.ToLower(rand.Text()[:12]), ports: new(hostPorts)}
	if e.reaper, err = startReaper(e.run); err != nil {
		return nil, err
	}
	e.network, err = pool.CreateNetwork("redlock-chaos-"+e.run, func(o *api.CreateNetworkOptions) {
		o.Labels = map[string]string{Label: e.run}
	})
	if err != nil {
		return nil, errors.Join(fmt.Errorf("docker: network: %w", err), e.Close())
	}
	return e, nil
}

func connect() (*dockertest.Pool, error) {
	pool, err := dockertest.NewPool("")
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrUnavailable, err)
	}
	// The engine must be local, because containers publish loopback ports and mount local files.
	for _, far := range []string{"ssh://", "tcp://", "http://", "https://"} {
		if strings.HasPrefix(pool.Client.Endpoint(), far) {
			return nil, fmt.Errorf("%w: the engine at %s may be on another machine, want one with a socket on this one", ErrUnavailable, pool.Client.Endpoint())
		}
	}
	pool.Client.SetTimeout(requestTimeout)
	if err := pool.Client.Ping(); err != nil {
		return nil, fmt.Errorf("%w: no engine answers (is Docker installed, does it run, may you use it?): %w", ErrUnavailable, err)
	}
	return pool, nil
}

// Run returns the value of [Label] on the engine's containers and network.
func (e *Engine) Run() string { return e.run }

// Has returns nil if the image is on this machine, and otherwise [ErrUnavailable]. It never pulls
// an image, so that the user decides which images run.
func (e *Engine) Has(image string) error {
	_, err := e.pool.Client.InspectImage(image)
	if errors.Is(err, api.ErrNoSuchImage) {
		return fmt.Errorf("%w: there is no image %s: get it with \"docker pull %[2]s\", or make one of this machine's redis-server with chaos/internal/engine/docker/image", ErrUnavailable, image)
	}
	if err != nil {
		return fmt.Errorf("docker: image %s: %w", image, err)
	}
	return nil
}

// Close removes the engine's containers and network. It is safe to call more than once.
func (e *Engine) Close() error {
	ctx, cancel := context.WithTimeout(context.Background(), requestTimeout)
	defer cancel()
	_, err := remove(ctx, e.pool.Client, e.run)
	if err != nil {
		return err // the reaper retries after this process exits
	}
	e.ports.release()
	return e.reaper.dismiss()
}

// reserve returns a host port that stays reserved until release, or zero if Docker has
// to choose. Docker's own choice ignores reservations, so it could take the port of a
// stopped server or a refusing proxy.
func (h *hostPorts) reserve() (int, error) {
	if !port.Held {
		return 0, nil // another process could take a fixed port while the container is down
	}
	reserved, err := port.Reserve(0)
	if err != nil {
		return 0, fmt.Errorf("docker: %w", err)
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.reserved = append(h.reserved, reserved)
	return reserved.Number(), nil
}

func (h *hostPorts) release() {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, reserved := range h.reserved {
		reserved.Release()
	}
	h.reserved = nil
}

// remove removes the containers (with their volumes) and then the networks that have the run's
// label. It returns how many it found.
func remove(ctx context.Context, client *api.Client, run string) (found int, err error) {
	label := map[string][]string{"label": {Label + "=" + run}}
	containers, err := client.ListContainers(api.ListContainersOptions{All: true, Filters: label, Context: ctx})
	if err != nil {
		return 0, fmt.Errorf("docker: %w", err)
	}
	var errs []error
	for _, c := range containers {
		errs = append(errs, removeContainer(ctx, client, c.ID))
	}
	networks, err := client.FilteredListNetworks(api.NetworkFilterOpts{"label": {Label + "=" + run: true}})
	errs = append(errs, err)
	for _, n := range networks {
		err := client.RemoveNetwork(n.ID)
		var gone *api.NoSuchNetwork
		if err != nil && !errors.As(err, &gone) {
			errs = append(errs, fmt.Errorf("docker: network %s: %w", n.Name, err))
		}
	}
	return len(containers) + len(networks), errors.Join(errs...)
}

func removeContainer(ctx context.Context, client *api.Client, id string) error {
	err := client.RemoveContainer(api.RemoveContainerOptions{ID: id, Force: true, RemoveVolumes: true, Context: ctx})
	var gone *api.NoSuchContainer
	if err != nil && !errors.As(err, &gone) {
		return fmt.Errorf("docker: remove: %w", err)
	}
	return nil
}
