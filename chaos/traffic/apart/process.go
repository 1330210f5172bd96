package apart

import (
	"errors"
	"fmt"
	"os"
	"sync"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/plan"
	osprocess "github.com/quorumlock/redlock/chaos/testbed/process"
	"github.com/quorumlock/redlock/chaos/testbed/reexec"
	"github.com/quorumlock/redlock/chaos/traffic/work"
)

// A Process is one incarnation of a client that is a process of its own.
//
// Its events carry their times, which all processes take from the same clock (see
// clockOrigin). The process writes what it is about to do before it does it, and what
// it has learnt after it has learnt it, and never goes on before the kernel has taken
// the line. What is recorded of one that is killed errs on one side only, that of no
// false alarm:
//   - everything that it wrote is read, to the end of the pipe, before its Crash is
//     recorded; so no belief and no write seems to come from a dead client;
//   - its Crash is recorded a little after its end. It counts as believing until then,
//     and no longer than it had announced: its keys stand for as long, as those of a
//     holder that lives;
//   - what it had not written it did not do, except that it may have been granted a
//     lock without saying so. That belief is missing, and an overlap with it would not
//     be seen; clients that are refused because of its key are excused by the
//     acquisition, which it had announced;
//   - a release that it had announced ends the belief, even if it was killed before it
//     sent anything.
//
// The store is in the program that runs the plan. A write that the process had asked for
// before it was killed is carried out: it was under way.
type Process struct {
	starter  *Starter
	run      *work.Run
	number   int
	child    *osprocess.Child
	in       *os.File   // its standard input
	requests lineWriter // to in
	errs     osprocess.Tail
	ended    chan struct{} // closed when everything that it wrote was read
	atGate   chan struct{} // has an element when a worker that is about to write waits at the gate

	mu          sync.Mutex
	ending      bool                  // it is expected to end; guarded by mu
	lastRequest int                   // guarded by mu
	waiting     map[int]chan struct{} // orders that are not confirmed; guarded by mu
	attempts    int64                 // as reported last; guarded by mu
	calls       int                   // numbers of calls that are used up; guarded by mu
	held        map[string]bool       // tokens; guarded by mu
	use         history.Use           // at the end of the last round; guarded by mu
}

func newProcess(s *Starter, number int) *Process {
	return &Process{
		starter: s, run: s.run, number: number, ended: make(chan struct{}), atGate: make(chan struct{}, 1),
		waiting: map[int]chan struct{}{}, held: map[string]bool{}, errs: osprocess.Tail{Size: 16 << 10},
	}
}

// spawn starts the process and listens to it.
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

// order sends a request and waits until the process has completed it.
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
	_ = p.requests.write(request{Leave: true}) // a process that does not read it is killed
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
	case <-p.atGate: // by another pause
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
	if err := p.requests.write(request{Open: true}); err != nil { // it reads this when it wakes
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
func (p *Process) ClockChanged(c work.ClockChange) error { return p.call(request{Clock: &c}) }

// Use returns what the process used at the end of the last round.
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
