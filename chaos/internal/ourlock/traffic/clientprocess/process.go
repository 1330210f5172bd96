package clientprocess

import (
	"errors"
	"fmt"
	"os"
	"sync"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
	"github.com/quorumlock/redlock/chaos/internal/ourlock/traffic/worker"
	osprocess "github.com/quorumlock/redlock/internal/testbed/process"
	"github.com/quorumlock/redlock/internal/testbed/reexec"
)

// A Process is one incarnation of a client that runs in a child process.
//
// The child timestamps its events with a clock that all processes share (see clockOrigin). It
// reports each action before performing it and each result after receiving it, and continues only
// when the write to the pipe has returned. The history of a killed child can therefore miss a
// violation, but cannot show a false one:
//   - The parent reads the pipe to its end before it records the Crash event, so no hold or
//     write appears to come from a dead client.
//   - The Crash event is recorded shortly after the real exit. The child counts as a holder
//     until then, but not beyond the expiry that it reported. Its keys last that long too.
//   - The child may have been granted a lock without reporting it. That hold is missing from
//     the history, so an overlap with it goes undetected. The call's Begin event still explains
//     why other clients were refused.
//   - A reported release ends the hold, even if the child was killed before it sent a request.
//
// The store lives in the parent process. A write that the child requested before it was killed is
// still applied, because it was already in flight.
type Process struct {
	starter  *Starter
	run      *worker.Run
	number   int
	child    *osprocess.Child
	in       *os.File   // the child's standard input
	requests lineWriter // writes to the child's standard input
	errs     osprocess.Tail
	ended    chan struct{} // closed when all of the child's output has been read
	atGate   chan struct{} // signals that a worker is blocked at the gate before a write

	mu          sync.Mutex
	ending      bool                  // the child is expected to exit; guarded by mu
	lastRequest int                   // number of the latest request; guarded by mu
	waiting     map[int]chan struct{} // unconfirmed requests by number; guarded by mu
	attempts    int64                 // latest attempt count from the child; guarded by mu
	calls       int                   // highest call number used so far; guarded by mu
	held        map[string]bool       // tokens of the held locks; guarded by mu
	use         history.Use           // resource usage after the last round; guarded by mu
}

func newProcess(s *Starter, number int) *Process {
	return &Process{
		starter: s, run: s.run, number: number, ended: make(chan struct{}), atGate: make(chan struct{}, 1),
		waiting: map[int]chan struct{}{}, held: map[string]bool{}, errs: osprocess.Tail{Size: 16 << 10},
	}
}

// spawn starts the child process and a goroutine that reads its output.
func (p *Process) spawn() error {
	stdin, in, err := os.Pipe()
	if err != nil {
		return err
	}
	out, stdout, err := os.Pipe()
	if err != nil {
		return errors.Join(err, stdin.Close(), in.Close())
	}
	cmd, err := reexec.Command(childRole, "")
	if err != nil {
		return errors.Join(err, stdin.Close(), in.Close(), out.Close(), stdout.Close())
	}
	cmd.Stdin, cmd.Stdout, cmd.Stderr = stdin, stdout, &p.errs
	cmd.WaitDelay = time.Second
	p.in, p.requests.to = in, in
	p.child, err = osprocess.StartChild(cmd)
	err = errors.Join(err, stdin.Close(), stdout.Close())
	if err != nil {
		return errors.Join(err, in.Close(), out.Close())
	}
	go p.listen(out)
	return nil
}

// call sends a request and waits until the process has completed it.
func (p *Process) call(o request) error {
	done := make(chan struct{})
	p.mu.Lock()
	p.lastRequest++
	o.Number = p.lastRequest
	p.waiting[o.Number] = done
	p.mu.Unlock()
	if err := p.requests.write(o); err != nil {
		return fmt.Errorf("apart: request to %s: %w", history.Owner(p.number), err)
	}
	select {
	case <-done:
		return nil
	case <-p.ended:
		return fmt.Errorf("apart: %s exited before it completed a request", history.Owner(p.number))
	}
}

// Begin makes the workers begin a round.
func (p *Process) Begin() error {
	return p.call(request{Begin: &round{Plan: p.run.Plan, Seed: p.run.Seed}})
}

// Rest ends the round in the process and returns when its workers have ended.
func (p *Process) Rest() {
	if p.isEnding() {
		<-p.ended
		return
	}
	p.starter.failed(p.call(request{End: true}))
}

// Leave shuts the process down.
func (p *Process) Leave() {
	p.expectEnd()
	_ = p.requests.write(request{Leave: true}) // if this fails, the process is killed below
	select {
	case <-p.child.Ended():
	case <-time.After(3 * time.Second):
		_ = p.child.Kill()
	}
	<-p.ended
}

// Crash kills the process.
func (p *Process) Crash() error {
	p.expectEnd()
	if err := p.child.Kill(); err != nil {
		return err
	}
	<-p.ended
	p.run.RecordCrash(p.number)
	return nil
}

// Close shuts the process down in the middle of its work.
func (p *Process) Close() error {
	p.Leave()
	p.run.RecordCrash(p.number)
	return nil
}

// gateTimeout is how long a pause waits for a worker that is about to write.
const gateTimeout = 200 * time.Millisecond

// Pause stops the process.
//
// A pause at a random time would almost never fall between a lock check and the following write,
// which takes a microsecond here but may take minutes in a real program. So workers wait at that
// point while the process is being stopped. When it resumes, the waiting worker writes without
// checking the lock again.
func (p *Process) Pause() (resume func(), err error) {
	select {
	case <-p.atGate: // discard a signal left over from an earlier pause
	default:
	}
	if err := p.call(request{Shut: true}); err != nil {
		return nil, err
	}
	select {
	case <-p.atGate:
	case <-time.After(gateTimeout):
	}
	if err := p.child.Pause(); err != nil {
		return nil, err
	}
	log := p.run.Log
	log.Add(history.Event{Kind: history.Stall, Client: p.number})
	log.Add(history.Event{Kind: history.Seen, Client: p.number, Fault: plan.PauseClient, Text: "the kernel says that it is stopped"})
	if err := p.requests.write(request{Open: true}); err != nil { // the child reads this request when it resumes
		return nil, err
	}
	return func() {
		log.Add(history.Event{Kind: history.Wake, Client: p.number})
		if err := p.child.Resume(); err != nil && !errors.Is(err, osprocess.ErrNotRunning) {
			p.starter.failed(err)
		}
	}, nil
}

// ClockChanged changes the process's clock.
func (p *Process) ClockChanged(c worker.ClockChange) error { return p.call(request{Clock: &c}) }

// Use returns the resource usage of the process at the end of the last round.
func (p *Process) Use() history.Use {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.use
}

func (p *Process) usedCalls() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.calls
}

func (p *Process) isEnding() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.ending
}

func (p *Process) expectEnd() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.ending = true
}
