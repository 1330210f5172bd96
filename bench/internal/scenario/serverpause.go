package scenario

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/quorumlock/redlock/bench/internal/contender"
	"github.com/quorumlock/redlock/bench/internal/fleet"
	"github.com/quorumlock/redlock/bench/internal/load"
	"github.com/quorumlock/redlock/bench/internal/report"
	"github.com/quorumlock/redlock/internal/wait"
)

const (
	pauseLength  = 90 * time.Millisecond
	pauseAfter   = 400 * time.Millisecond // time from the start of the load to the pause
	lockInterval = 200 * time.Millisecond // mean time between a client's pairs
)

// ServerPause returns the scenario in which all servers stop briefly while many TLS clients
// are connected. Every contender must have OpenTLS.
func ServerPause(clients []contender.Contender) Scenario {
	return Scenario{
		Name:  "pause",
		Title: "A 90 ms pause of all five servers, with TLS clients",
		About: "Each client acquires and releases about five locks per second at random times, and the servers are stopped once with SIGSTOP. " +
			"TLS handshakes are counted for all clients and nodes from the start of the pause. " +
			"Calls with a timeout shorter than the pause are expected to fail during it, unless they retry, as redlock does by default. " +
			"The last failure is measured from the end of the pause; a value close to the observed time means that the clients had not recovered.",
		Run: func(ctx context.Context, e *Env) error {
			if e.Kind == fleet.Embedded {
				e.Say("skipped: embedded nodes do not support TLS")
				return nil
			}
			f, err := fleet.StartTLS(ctx, 5)
			if err != nil {
				return err
			}
			defer f.Close()
			return inRounds(e, "", clients, func(c contender.Contender, at trial) error {
				return e.measurePause(ctx, f, c, at.names("p"))
			})
		},
	}
}

func (e *Env) measurePause(ctx context.Context, f *fleet.TLSFleet, c contender.Contender, names string) error {
	config, handshakes := countHandshakes(f.Config)
	clients := make([]contender.Client, fullOrQuick(e, 200, 20))
	for i := range clients {
		client, err := c.OpenTLS(ctx, f.TLSAddrs, config)
		if err != nil {
			return err
		}
		defer client.Close()
		if err := runPairs(ctx, client, fmt.Sprint(names, "warm", i), 1, 3); err != nil {
			return err
		}
		clients[i] = client
	}

	var paused, resumed time.Time
	var fault errgroup.Group
	fault.Go(func() (err error) {
		if err := wait.For(ctx, pauseAfter); err != nil {
			return err
		}
		handshakes.Store(0)
		paused, resumed, err = pauseNodes(ctx, f.Nodes)
		return err
	})
	lastFailures := make([]time.Time, len(clients))
	r, err := load.Run(ctx, load.Load{
		Goroutines: len(clients), Steps: 2, Names: names,
		For: pauseAfter + fullOrQuick(e, 1500*time.Millisecond, 400*time.Millisecond), Jitter: 2 * lockInterval,
		Work: func(ctx context.Context, w *load.Worker) error {
			err := acquireRelease(clients[w.Index])(ctx, w)
			if err != nil {
				lastFailures[w.Index] = time.Now()
			}
			return err
		},
	})
	if err := errors.Join(err, fault.Wait()); err != nil {
		return err
	}

	e.sayFailures(r)
	lastFailure := slices.MaxFunc(lastFailures, time.Time.Compare)
	params := []report.Param{report.P("clients", len(clients))}
	e.table.add(c.Name, params, "handshakes", report.Number, float64(handshakes.Load()), targetFor(c.Name, report.AtMost, 19))
	e.table.add(c.Name, params, "pairs", report.Number, float64(r.Iterations), nil)
	e.table.add(c.Name, params, failedCalls, report.Number, float64(r.Failed), nil)
	e.table.add(c.Name, params, "last failure", report.Time, micros(max(0, lastFailure.Sub(resumed))), nil)
	e.table.add(c.Name, params, "observed", report.Time, micros(time.Since(resumed)), nil)
	e.table.add(c.Name, params, "actual pause", report.Time, micros(resumed.Sub(paused)), nil)
	return nil
}

// countHandshakes returns a copy of config that counts handshakes, including resumptions.
func countHandshakes(config *tls.Config) (*tls.Config, *atomic.Int64) {
	var count atomic.Int64
	config = config.Clone()
	config.VerifyConnection = func(tls.ConnectionState) error {
		count.Add(1)
		return nil
	}
	return config, &count
}

// pauseNodes stops all nodes for pauseLength. It resumes them even if it returns an error.
func pauseNodes(ctx context.Context, nodes []fleet.Node) (paused, resumed time.Time, err error) {
	paused = time.Now()
	var stopping errgroup.Group
	for _, n := range nodes {
		stopping.Go(n.Pause)
	}
	err = errors.Join(wait.For(ctx, pauseLength), stopping.Wait())
	for _, n := range nodes {
		err = errors.Join(err, n.Resume())
	}
	return paused, time.Now(), err
}
