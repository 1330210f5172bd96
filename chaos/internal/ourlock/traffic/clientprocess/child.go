package clientprocess

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"sync"

	"github.com/redis/go-redis/v9/logging"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/cluster"
	"github.com/quorumlock/redlock/chaos/internal/ourlock/traffic/worker"
	"github.com/quorumlock/redlock/clock"
	"github.com/quorumlock/redlock/internal/testbed/reexec"
	"github.com/quorumlock/redlock/node"
)

// childRole is the reexec role of a client process. The process reads requests from standard input
// and writes its events to standard output.
const childRole = "client"

func init() { reexec.Register(childRole, runChild) }

func runChild(string) (status int) {
	logging.Disable() // go-redis would log the effects of faults
	if err := serve(os.Stdin, os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, "apart:", err)
		return 2
	}
	return 0
}

type child struct {
	hello   hello
	run     *worker.Run
	cluster *childCluster
	log     *childLog
	client  *worker.Client // nil until the first round
}

// serve handles the parent's requests until it receives Leave.
func serve(in io.Reader, out io.Writer) error {
	requests := json.NewDecoder(bufio.NewReader(in))
	c := &child{}
	if err := requests.Decode(&c.hello); err != nil {
		return fmt.Errorf("hello: %w", err)
	}
	if err := c.start(out); err != nil {
		return err
	}
	for {
		var o request
		if err := requests.Decode(&o); err != nil {
			return fmt.Errorf("orders: %w", err)
		}
		if o.Leave {
			if c.client != nil {
				c.client.Leave()
			}
			return nil
		}
		c.handle(&o)
	}
}

func (c *child) start(out io.Writer) error {
	h := &c.hello
	now, err := clockSince(h.Origin)
	if err != nil {
		return err
	}
	c.cluster = &childCluster{nodes: cluster.Connect(h.Contacts), clock: clock.NewSkewed(clock.System()), rate: h.Rate}
	c.cluster.clock.SetRate(h.Rate)
	c.cluster.clock.StepWall(h.Wall)
	c.run = &worker.Run{Cluster: c.cluster, Options: worker.Options(), Gates: make([]worker.Gate, h.Clients), Progress: noProgress{}}
	c.log = &childLog{
		now: now, attempts: &c.run.Attempts, lineWriter: lineWriter{to: out},
		client: h.Client, clients: h.Clients, calls: h.Calls, pending: map[int]chan history.Event{},
	}
	c.run.Log, c.run.Store = c.log, c.log
	c.gate().Caught = func() { c.log.send(message{Caught: true}) }
	return nil
}

func (c *child) gate() *worker.Gate { return &c.run.Gates[c.hello.Client-1] }

func (c *child) handle(o *request) {
	switch {
	case o.Answer != nil:
		c.log.answer(o.Number, *o.Answer)
		return
	case o.Open:
		c.gate().Open()
		return
	case o.Begin != nil:
		c.run.Begin(o.Begin.Plan, o.Begin.Seed)
		if c.client == nil {
			c.client = worker.NewClient(c.run, c.hello.Client, c.hello.Incarnation)
		}
		_ = c.client.Begin()
	case o.End:
		c.run.End()
		go func() { // do not block the request loop: workers may still wait for store replies
			if c.client != nil {
				c.client.Rest()
			}
			use := history.UseAtRest()
			c.log.send(message{Done: o.Number, Use: &use})
		}()
		return
	case o.Shut:
		c.gate().Shut(nil)
	case o.Clock != nil:
		c.cluster.change(o.Clock)
		_ = c.client.ClockChanged(*o.Clock)
	}
	c.log.send(message{Done: o.Number})
}

// noProgress ignores events, because the parent process tracks the run's progress.
type noProgress struct{}

func (noProgress) Follow(*history.Event) {}
func (noProgress) Granted(string, int)   {}

// A childCluster holds the nodes and the clock of a client process.
type childCluster struct {
	nodes []node.Node
	clock *clock.Skewed

	mu   sync.Mutex
	rate float64 // guarded by mu
}

// Client implements [worker.Cluster].
func (c *childCluster) Client(int) ([]node.Node, clock.Clock) { return c.nodes, c.clock }

// ClientRate implements [worker.Cluster].
func (c *childCluster) ClientRate(int) float64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.rate
}

func (c *childCluster) change(by *worker.ClockChange) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.clock.Step(by.By)
	if by.Rate > 0 {
		c.rate = by.Rate
		c.clock.SetRate(by.Rate)
	}
}
