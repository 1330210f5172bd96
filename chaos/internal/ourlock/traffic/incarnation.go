package traffic

import (
	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/ourlock/traffic/clientprocess"
	"github.com/quorumlock/redlock/chaos/internal/ourlock/traffic/worker"
)

// An incarnation is one life of a client, from its start to its crash or the end of the run. It
// runs in this process ([worker.Client]) or in a child process ([clientprocess.Process]).
type incarnation interface {
	// Begin starts the client's workers for a round.
	Begin() error

	// Rest waits for the workers, which exit when the round ends or the client crashes.
	Rest()

	// Leave shuts the client down.
	Leave()

	// Crash stops the client without releasing its locks.
	Crash() error

	// Close closes the client in an orderly way while its workers are still running.
	Close() error

	// Pause suspends the client, preferably between a lock check and the following write.
	Pause() (resume func(), err error)

	// ClockChanged notifies the client that a fault has changed its clock.
	ClockChanged(worker.ClockChange) error
}

// start starts an incarnation of the client. The parameter before is the previous incarnation, or
// nil for the first.
func (r *run) start(client, number int, before incarnation) (incarnation, error) {
	if r.starter == nil {
		return worker.NewClient(r.Run, client, number), nil
	}
	process, _ := before.(*clientprocess.Process)
	return r.starter.Start(client, number, process)
}

// lockClient blocks other faults of the client until unlock is called, because stopping and
// restarting a client takes time.
func (r *run) lockClient(client int) (unlock func()) {
	r.clientLocks[client-1] <- struct{}{}
	return func() { <-r.clientLocks[client-1] }
}

func (r *run) current(client int) incarnation {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.clients[client-1]
}

// replace stops the client with the given function, starts its next incarnation, and records that
// the fault took effect.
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
