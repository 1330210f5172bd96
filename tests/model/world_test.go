package model

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorumlock/redlock/redlocktest"
)

// A modelWorld runs one scenario: it owns the nodes and the clients, and injects faults.
type modelWorld struct {
	scenario   modelScenario
	log        *modelLog
	model      *lockModel
	nodes      []*redlocktest.Node
	latencies  []time.Duration // the reply latency of each node
	restarting []atomic.Bool   // by node; see restartNode
	processes  []atomic.Pointer[modelProcess]
}

func newModelWorld(s modelScenario) *modelWorld {
	w := &modelWorld{
		scenario: s, log: &modelLog{start: time.Now(), features: map[string]int{}},
		processes: make([]atomic.Pointer[modelProcess], s.clients), restarting: make([]atomic.Bool, s.nodes),
	}
	r := newModelRand(s.seed, "nodes")
	for i := range s.nodes {
		n := redlocktest.NewNode(fmt.Sprint("node-", i+1), modelNodeClock{w.log, s.nodeRate()})
		w.nodes, w.latencies = append(w.nodes, n), append(w.latencies, r.between(modelLatency/20, modelLatency))
		n.Slow(w.latencies[i])
	}
	w.model = newLockModel(s, w.log, w.nodes)
	for _, i := range r.Perm(s.nodes)[s.quorum():] {
		if s.down || s.slow {
			w.model.setFailing(i, s.slow)
		}
		if s.down {
			w.nodes[i].Down()
		} else if s.slow {
			w.nodes[i].Slow(2 * modelNodeTimeout)
		}
	}
	for i := range w.processes {
		w.processes[i].Store(newModelProcess(w, fmt.Sprintf("client-%d.0", i+1)))
	}
	return w
}

// run returns when the scenario is over and all clients are closed.
func (w *modelWorld) run() {
	const limit = 5 * time.Minute
	done := make(chan struct{})
	go func() {
		defer close(done)
		w.runActors()
		w.model.checkAllEnded()
	}()
	select {
	case <-done:
	case <-time.After(limit):
		w.log.failf("progress", "a call has not returned after %v", limit)
	}
	for i := range w.processes {
		w.close(w.processes[i].Load())
	}
	time.Sleep(2 * modelLongestTTL) // lets the requests in flight finish
}

func (w *modelWorld) runActors() {
	var actors sync.WaitGroup
	run, inject := (*modelCaller).run, w.injectFaults
	if w.scenario.together {
		job := &modelJob{world: w}
		run, inject = job.start, job.injectFault
		if w.scenario.empty {
			inject = job.restartEmpty
		}
	}
	for i := range w.processes {
		for j := range w.scenario.callers {
			caller := w.newCaller(fmt.Sprintf("caller-%d.%d", i+1, j+1), i)
			actors.Go(func() { run(caller) })
		}
	}
	if w.scenario.stream {
		actors.Go(w.streamRequests)
	}
	if w.scenario.faults {
		actors.Go(inject)
	}
	if w.scenario.stale || w.scenario.erasures {
		actors.Go(w.changeKeys)
	}
	if w.scenario.deletions {
		actors.Go(w.deleteUnderHolders)
	}
	if w.scenario.guards {
		actors.Go(w.loseData)
	}
	if w.scenario.restarts {
		actors.Go(w.restartClients)
	}
	actors.Go(w.model.watchLeftovers)
	actors.Wait()
}

func (w *modelWorld) newCaller(name string, client int) *modelCaller {
	return &modelCaller{name: name, log: w.log, model: w.model, process: &w.processes[client], rand: newModelRand(w.scenario.seed, name)}
}

// streamRequests starts callers on the first client that do not wait for each other, as an HTTP
// server does.
func (w *modelWorld) streamRequests() {
	var requests sync.WaitGroup
	r := newModelRand(w.scenario.seed, "stream")
	for i := 1; w.log.now() < modelLength; i++ {
		requests.Go(w.newCaller(fmt.Sprint("request-", i), 0).request)
		time.Sleep(r.between(0, 150*time.Millisecond))
	}
	requests.Wait()
}

// injectFaults repeatedly fails a random set of nodes and restores it. Most sets are a minority.
// Some are one node larger, so that acquisitions and extensions fail.
func (w *modelWorld) injectFaults() {
	s, r := w.scenario, newModelRand(w.scenario.seed, "faults")
	for w.log.now() < modelLength {
		time.Sleep(r.between(0, 100*time.Millisecond))
		count := s.nodes - s.quorum()
		if r.chance(0.2) || count == 0 {
			count++
		}
		failing := r.Perm(s.nodes)[:count]
		for _, i := range failing {
			w.failNode(i, r)
		}
		time.Sleep(r.between(20*time.Millisecond, 400*time.Millisecond))
		for _, i := range failing {
			w.recoverNode(i)
		}
	}
}

// failNode starts a random fault of node i.
func (w *modelWorld) failNode(i int, r modelRand) { w.startFault(i, newModelFault(w.nodes[i], r)) }

func (w *modelWorld) startFault(i int, fault modelFault) {
	w.model.noteFault(i, fault.symptom)
	w.model.setFailing(i, fault.executes)
	w.log.printf("%v: %s", w.nodes[i], fault.description)
	w.log.count("node fault")
	fault.start() // comes last, because a client may pause in the callback of a failed request
}

// recoverNode ends the fault of node i.
func (w *modelWorld) recoverNode(i int) {
	n := w.nodes[i]
	n.Answer(nil)
	n.DropReplies(0)
	n.DeliverLate(0, 0)
	n.Slow(w.latencies[i]) // also keeps the replies to a backlog from overtaking the sample
	if !w.restarting[i].Load() {
		n.Up()
	}
	w.model.sampleBacklog(i)
	w.model.setRecovered(i)
	w.log.printf("%v: recovered", n)
}

// A modelFault is a fault of one node that loses no data.
type modelFault struct {
	description string
	executes    bool // the node still executes each request on arrival
	symptom     modelSymptom
	start       func()
}

// A modelSymptom is what a fault means for the rule Away of docs/algorithm.md.
type modelSymptom int

const (
	modelAnswers modelSymptom = iota // the node answers in time
	modelSilent                      // requests may get no answer in time
	modelRefuses                     // the node refuses connections, or is loading
)

// modelSymptomOfDelay returns the symptom of a node that replies d after a request has crossed the client's link.
func modelSymptomOfDelay(d time.Duration) modelSymptom {
	if d+modelLatency < modelNodeTimeout {
		return modelAnswers
	}
	return modelSilent
}

func modelDown(n *redlocktest.Node) modelFault {
	return modelFault{description: "down", symptom: modelRefuses, start: n.Down}
}

func modelLoading(n *redlocktest.Node) modelFault {
	return modelFault{description: "loading", symptom: modelRefuses, start: func() { n.Answer(errors.New("LOADING")) }}
}

// newModelFault returns a random fault for n.
func newModelFault(n *redlocktest.Node, r modelRand) modelFault {
	const all = 1 << 20
	switch r.IntN(6) {
	case 0:
		return modelDown(n)
	case 1:
		return modelFault{description: "hangs", symptom: modelSilent, start: n.Hang}
	case 2:
		return modelLoading(n)
	case 3:
		return modelFault{description: "drops replies", executes: true, symptom: modelSilent, start: func() { n.DropReplies(all) }}
	case 4:
		count, d := 1+r.IntN(5), r.between(0, 300*time.Millisecond)
		description := fmt.Sprintf("gets %d requests %v late", count, d)
		return modelFault{description: description, symptom: modelSymptomOfDelay(d + modelLatency), start: func() { n.DeliverLate(count, d) }}
	default:
		d := r.between(modelLatency, modelNodeTimeout)
		description := fmt.Sprintf("replies after %v", d)
		return modelFault{description: description, executes: true, symptom: modelSymptomOfDelay(d), start: func() { n.Slow(d) }}
	}
}

// changeKeys plants stale keys on a minority of nodes, and erases held keys on any number.
func (w *modelWorld) changeKeys() {
	s, r := w.scenario, newModelRand(w.scenario.seed, "keys")
	for w.log.now() < modelLength {
		time.Sleep(r.between(0, 200*time.Millisecond))
		name, nodes := modelPick(r, s.names...), r.Perm(s.nodes)
		if s.stale && r.chance(0.3) {
			w.model.plant(name, nodes[s.quorum():], r)
		} else if s.erasures {
			w.model.erase(name, nodes[r.IntN(s.nodes):])
		}
	}
}

// loseData flushes one node per window of the guards, and restarts any number of nodes at about
// the same time.
func (w *modelWorld) loseData() {
	const window = modelGuardWindow
	s, r := w.scenario, newModelRand(w.scenario.seed, "losses")
	for time.Sleep(r.between(0, window)); w.log.now() < modelLength; time.Sleep(r.between(window, 2*window)) {
		nodes := r.Perm(s.nodes)
		w.model.lose(nodes[s.nodes-1], "flush", (*redlocktest.Node).Forget)
		for _, i := range nodes[:modelPick(r, 0, 1, 1, 1, 2, s.nodes)] {
			time.Sleep(r.between(0, modelNodeTimeout))
			w.restartNode(i)
		}
	}
}

// restartNode restarts node i without its data.
//
// Restart fails the pending requests on this goroutine. If a client pauses in such a callback, the
// node loses its keys and begins its uptime only after the pause. It must stay down meanwhile, or it
// would lose keys that the model has not seen.
func (w *modelWorld) restartNode(i int) {
	w.restarting[i].Store(true)
	defer w.restarting[i].Store(false)

	w.model.setRestarted(i)
	w.model.lose(i, "node restart", (*redlocktest.Node).Restart)
	w.model.setRestarted(i)
}

// restartClients replaces clients while their callers wait for locks and hold them.
func (w *modelWorld) restartClients() {
	r := newModelRand(w.scenario.seed, "restarts")
	for generation := 1; ; generation++ {
		time.Sleep(r.between(100*time.Millisecond, 700*time.Millisecond))
		if w.log.now() >= modelLength-time.Second { // the final acquisitions need open clients
			return
		}
		i := r.IntN(len(w.processes))
		old := w.processes[i].Swap(newModelProcess(w, fmt.Sprintf("client-%d.%d", i+1, generation)))
		if r.chance(0.3) {
			w.log.count("Close")
			w.close(old)
		} else {
			w.shutdown(old, modelPick(r, time.Millisecond, time.Minute, time.Minute, time.Minute))
		}
	}
}

func (w *modelWorld) close(p *modelProcess) {
	p.closing.Store(true)
	w.log.printf("%s: Close", p.name)
	if err := p.Close(); err != nil {
		w.log.failf("result", "Close of %s returned %v", p.name, err)
	}
	w.model.checkClosed(p)
}

func (w *modelWorld) shutdown(p *modelProcess, timeout time.Duration) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	p.beginShutdown()
	w.log.count("Shutdown")
	w.log.printf("%s: Shutdown within %v", p.name, timeout)
	err := p.Shutdown(ctx)
	w.log.printf("%s: Shutdown returned %v", p.name, err)
	w.model.checkClosed(p)
	w.model.checkShutdown(ctx, p, err)
}
