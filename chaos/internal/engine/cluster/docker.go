package cluster

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/quorumlock/redlock/chaos/internal/engine/docker"
	"github.com/quorumlock/redlock/internal/testbed/process"
	"github.com/quorumlock/redlock/internal/testbed/scratch"
	"github.com/quorumlock/redlock/internal/testbed/skew"
)

// NewDocker returns a cluster of containers, each with its own address. Images are assigned to
// nodes round-robin.
func NewDocker(s Setup, images []string) (Cluster, error) {
	engine, err := docker.Open()
	if err != nil {
		return nil, err
	}
	servers := make([]server, s.Plan.Nodes)
	var starting errgroup.Group // in parallel, because each container takes half a second to start
	for i := range servers {
		n := &dockerServer{}
		servers[i] = n
		starting.Go(func() error { return n.begin(engine, images[i%len(images)]) })
	}
	if err := starting.Wait(); err != nil {
		return nil, errors.Join(err, engine.Close(), closeAll(servers))
	}
	servers[0].(*dockerServer).engine = engine // closing the first server closes the engine
	return newProxied(s, servers)
}

type dockerServer struct {
	*docker.Container
	engine *docker.Engine // set only on the first server, which closes it
	skewedClock
	folder *scratch.Folder
}

// Paths of the clock-skew library and its control file in a container.
const (
	libraryInside = "/redlock/skew.so"
	controlInside = "/redlock/skew"
)

func (n *dockerServer) begin(engine *docker.Engine, image string) (err error) {
	if n.folder, err = scratch.New(); err != nil {
		return err
	}
	config := docker.Config{Image: image, AppendOnly: true}
	if n.control, n.unavailable = skew.New(n.folder.Path()); n.unavailable == nil {
		library, control := n.control.Files()
		config.Files = map[string]string{libraryInside: library, controlInside: control}
		config.Env = []string{"LD_PRELOAD=" + libraryInside, "REDLOCK_SKEW=" + controlInside}
	}
	n.Container, err = engine.Start(context.Background(), config)
	if err != nil {
		if n.unavailable == nil && !errors.Is(err, docker.ErrUnavailable) {
			err = fmt.Errorf("%w\n(clock faults need an image with glibc, not Alpine)", err)
		}
		return err
	}
	if n.unavailable == nil {
		n.unavailable = n.checkClock()
	}
	return nil
}

// checkClock returns nil if the server's clock can be skewed. A statically linked server does not
// load the library.
func (n *dockerServer) checkClock() error {
	n.control.Jump(time.Hour)
	defer n.control.Jump(-time.Hour)
	offset, err := n.offset()
	if err == nil && offset < time.Minute {
		err = errors.New("the image's server does not load the clock-skew library")
	}
	return err
}

func (n *dockerServer) dial(ctx context.Context) (net.Conn, error) {
	addr := n.Addr()
	if addr == "" {
		return nil, errors.New("the container cannot be reached")
	}
	var d net.Dialer
	return d.DialContext(ctx, "tcp", addr)
}

func (n *dockerServer) kill() error { return n.Kill() }

// start restarts the server. Unless keep is true, it verifies that the server has no keys.
func (n *dockerServer) start(keep bool) error {
	if err := n.Restart(keep); err != nil || keep {
		return err
	}
	size, err := process.Do(n.Addr(), "DBSIZE")
	if err == nil && size != int64(0) {
		err = fmt.Errorf("a new container has %v keys", size)
	}
	return err
}

func (n *dockerServer) pause() error  { return n.Pause() }
func (n *dockerServer) resume() error { return n.Resume() }
func (n *dockerServer) cut() error    { return n.Cut() }
func (n *dockerServer) join() error   { return n.Join() }

func (n *dockerServer) flush() error {
	_, err := process.Do(n.Addr(), "FLUSHALL")
	return err
}

func (n *dockerServer) remove(keys []string) error {
	_, err := process.Do(n.Addr(), append([]string{"DEL"}, keys...)...)
	return err
}

func (n *dockerServer) flushScripts() error {
	_, err := process.Do(n.Addr(), "SCRIPT", "FLUSH")
	return err
}

// isDown queries Docker instead of the server, as do isPaused and isCut.
func (n *dockerServer) isDown() (bool, error) {
	state, err := n.State()
	return !state.Running, err
}

func (n *dockerServer) isPaused() (bool, error) {
	state, err := n.State()
	return state.Paused, err
}

func (n *dockerServer) isCut() (bool, error) {
	state, err := n.State()
	return state.Running && !state.Joined, err
}

func (n *dockerServer) offset() (time.Duration, error) {
	offset, _, err := skew.Offset(n.Addr())
	return offset, err
}

func (n *dockerServer) get(key string) (value string, ttl time.Duration, ok bool, err error) {
	return process.Look(n.Addr(), key)
}

func (n *dockerServer) close() error {
	var errs []error
	if n.engine != nil {
		errs = append(errs, n.engine.Close())
	}
	errs = append(errs, n.skewedClock.close())
	if n.folder != nil {
		errs = append(errs, n.folder.Remove())
	}
	return errors.Join(errs...)
}
