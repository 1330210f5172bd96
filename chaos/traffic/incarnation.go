package traffic

import (
	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/traffic/apart"
	"github.com/quorumlock/redlock/chaos/traffic/work"
)

// An incarnation is a client from its start to its crash or the end of the run: in this
// program ([work.Client]) or a process of its own ([apart.Process]).
type incarnation interface {
	// Begin makes its workers begin a round.
	Begin() error

	// Rest returns when they have ended, which they do when the round is over or the
	// client has crashed.
	Rest()

	// Leave shuts the client down.
	Leave()

	// Crash ends it without releasing anything.
	Crash() error

	// Close ends it in the middle of its work, as a program does that stops in good order.
	Close() error

	// Pause stops it: between a look at its lock and the write after it, if it comes
	// there soon, and anywhere otherwise.
	Pause() (resume func(), err error)

	// ClockChanged tells it what happened to its clock.
	ClockChanged(work.ClockChange) error
}

// start starts an incarnation of the client. before is the last one; nil for the first.
func (r *run) start(client, number int, before incarnation) (incarnation, error) {
	if r.starter == nil {
		return work.NewClient(r.Run, client, number), nil
	}
	process, _ := before.(*apart.Process)
	return r.starter.Start(client, number, process)
}

// lockClient keeps other faults from the client, which may take a while to end and to
// start, until unlock is called.
func (r *run) lockClient(client int) (unlock func()) {
	r.clientLocks[client-1] <- struct{}{}
	return func() { <-r.clientLocks[client-1] }
}

// living returns the client's current incarnation.
func (r *run) current(client int) incarnation {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.clients[client-1]
}

// replace ends the client, which the fault does, and starts its next incarnation.
func (r *run) replace(client int, fault string, end func(incarnation) error) error {
	defer r.lockClient(client)()
	old := r.current(client)
	if err := end(old); err != nil {
		return err
	}
	r.mu.Lock()
	r.crashes[client-1]++
	number := r.crashes[client-1]
	r.mu.Unlock()
	next, err := r.start(client, number, old)
	if err != nil {
		return err
	}
	if err := next.Begin(); err != nil {
		return err
	}
	r.mu.Lock()
	r.crashed = append(r.crashed, old)
	r.clients[client-1] = next
	r.mu.Unlock()
	r.Log.Add(history.Event{Kind: history.Seen, Client: client, Fault: fault})
	return nil
}
