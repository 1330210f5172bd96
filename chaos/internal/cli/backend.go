package cli

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/quorumlock/redlock/chaos/cluster"
	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/plan"
	"github.com/quorumlock/redlock/chaos/report"
	"github.com/quorumlock/redlock/chaos/sim"
	"github.com/quorumlock/redlock/chaos/testbed/scratch"
	"github.com/quorumlock/redlock/chaos/traffic"
)

// setup returns the configuration of a real-time cluster. Its clock starts when it is first read,
// because creating the cluster may take a while.
func (s *settings) setup(p *plan.Plan, seed uint64) cluster.Setup {
	start := sync.OnceValue(time.Now)
	log := history.NewRecorder(func() time.Duration { return time.Since(start()) })
	return cluster.Setup{Plan: p, Seed: seed, Apart: s.apart, Log: log, Trace: s.trace}
}

// record runs the plan on the backend and returns its history.
func (s *settings) record(ctx context.Context, p *plan.Plan, seed uint64) (*history.History, error) {
	if isSimulated(s.backend) {
		return s.simulated(ctx, p, seed)
	}
	setup := s.setup(p, seed)
	c, err := s.newCluster(s.backend, setup)
	if err != nil {
		return nil, err
	}
	if err := can(c.Can, p); err != nil {
		return nil, errors.Join(err, c.Close())
	}
	stop := report.Progress(s.err, s.isTerminal(), func() report.Status { return statusOf(setup.Log, p) })
	h, err := traffic.Run(ctx, setup, c)
	stop()
	h.Backend = s.backend
	return h, err
}

// can returns an error if the cluster cannot do one of the plan's faults.
func can(do func(fault string) error, p *plan.Plan) error {
	for _, fault := range p.Faults() {
		if err := do(fault); err != nil {
			return err
		}
	}
	return nil
}

// canSimulate returns an error if a backend in simulated time cannot do one of the plan's faults.
func canSimulate(backend string, p *plan.Plan) error {
	if backend == "wire" {
		return can(cluster.CanWire, p)
	}
	return sim.CanRun(p)
}

// newCluster makes a cluster in real time.
func (s *settings) newCluster(backend string, setup cluster.Setup) (cluster.Cluster, error) {
	switch backend {
	case "process":
		return cluster.NewProcess(setup, s.binaries)
	case "docker":
		return cluster.NewDocker(setup, s.images)
	case "urls":
		setup.Plan.KeyPrefix = s.prefix
		setup.Plan.Fencing = false // it would leave a key that does not run out
		return cluster.NewURLs(setup, s.urls)
	default:
		return cluster.NewEmbedded(setup)
	}
}

// simulated runs the plan in simulated time.
func (s *settings) simulated(ctx context.Context, p *plan.Plan, seed uint64) (*history.History, error) {
	if err := canSimulate(s.backend, p); err != nil {
		return nil, err
	}
	folder, err := scratch.New()
	if err != nil {
		return nil, err
	}
	defer func() { _ = folder.Remove() }() // or the next run does
	job := sim.Job{Wire: s.backend == "wire", Data: p, First: seed, Count: 1, Write: filepath.Join(folder.Path(), report.HistoryFile)}
	if err := sim.Start(ctx, job, func(sim.Result) {}); err != nil {
		return nil, err
	}
	f, err := os.Open(job.Write)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return history.Decode(f)
}

// statusOf returns the progress of a real-time run.
func statusOf(log *history.Recorder, p *plan.Plan) report.Status {
	counts := log.Counts()
	return report.Status{
		Done: int(log.Now().Seconds()), Total: int(p.Length.Seconds()), Unit: "s", Unchecked: true,
		Grants: max(counts[history.Begin]-counts[history.Failed]-counts[history.Crash], 0), Faults: counts[history.Fault],
	}
}
