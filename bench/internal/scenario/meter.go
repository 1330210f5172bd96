package scenario

import (
	"context"
	"fmt"
	"time"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/bench/internal/fleet"
)

// A meter reads the command counters of the servers.
type meter struct {
	fleet          *fleet.Fleet
	records        []fleet.Recording
	sets, scripts  int64 // calls on all nodes at the last reading
	switches       int64 // like sets, for CLIENT TRACKING
	executedBefore int64 // executed commands when the meter started
}

// A tally holds the command counts of one measurement.
type tally struct {
	acquired, extended, released int64   // commands per operation, summed over all nodes
	watched                      int64   // CLIENT TRACKING, and GET outside scripts
	nodes                        []int64 // SET, EVAL and EVALSHA calls on each node
	sent                         int64   // all commands that MONITOR recorded from clients
	executed                     int64   // includes the calls inside scripts
}

// startMeter resets the servers' counters and starts recording. The caller must call close.
func startMeter(f *fleet.Fleet) (*meter, error) {
	m := &meter{fleet: f}
	if err := f.Reset(); err != nil {
		return nil, err
	}
	var err error
	if m.executedBefore, err = m.executed(); err != nil {
		return nil, err
	}
	for _, n := range f.Nodes {
		r, err := n.Record()
		if err != nil {
			m.close()
			return nil, err
		}
		m.records = append(m.records, r)
	}
	return m, nil
}

func (m *meter) close() {
	for _, r := range m.records {
		_ = r.Close()
	}
}

// read returns the counters of each node, and updates their sums in m.
func (m *meter) read() ([]fleet.Stats, error) {
	stats, err := m.fleet.Stats()
	m.sets, m.scripts, m.switches = 0, 0, 0
	for _, s := range stats {
		m.sets += s.Calls["set"]
		m.scripts += s.Scripts()
		m.switches += s.Tracking()
	}
	return stats, err
}

// expect waits until the servers have executed the given number of commands. The wait is needed
// because an operation returns once a quorum has replied, before the other nodes have.
func (m *meter) expect(ctx context.Context, commands int64) error {
	arrived, err := pollUntil(ctx, countTimeout, func() (bool, error) {
		_, err := m.read()
		return m.sets+m.scripts >= commands, err
	})
	if err != nil {
		return err
	}
	if !arrived {
		return fmt.Errorf("the servers counted %d commands in %v, expected %d", m.sets+m.scripts, countTimeout, commands)
	}
	return nil
}

// expectReads waits until the servers have received the given number of GETs.
func (m *meter) expectReads(ctx context.Context, reads int64) error {
	var got int64
	arrived, err := pollUntil(ctx, countTimeout, func() (_ bool, err error) {
		got, err = m.reads()
		return got >= reads, err
	})
	if err == nil && !arrived {
		return fmt.Errorf("the servers received %d GETs in %v, expected %d", got, countTimeout, reads)
	}
	return err
}

// settle waits up to 300 ms for the given number of commands. A timeout is not an error, because
// other libraries may send fewer commands.
func (m *meter) settle(ctx context.Context, commands int) (stats []fleet.Stats, err error) {
	_, err = pollUntil(ctx, 300*time.Millisecond, func() (bool, error) {
		stats, err = m.read()
		return m.sets+m.scripts >= int64(commands), err
	})
	return stats, err
}

// end shuts the client down, so that no more commands arrive, and returns the final counts.
func (m *meter) end(ctx context.Context, client *redlock.Client) (t tally, err error) {
	ctx, cancel := context.WithTimeout(ctx, countTimeout)
	defer cancel()
	if err := client.Shutdown(ctx); err != nil {
		return t, err
	}
	stats, err := m.read()
	if err != nil {
		return t, err
	}
	t.acquired = m.sets
	for _, s := range stats {
		t.nodes = append(t.nodes, s.Locking())
		t.sent += s.Unmonitored()
	}
	if t.executed, err = m.executed(); err != nil {
		return t, err
	}

	reads, err := m.reads()
	if err != nil {
		return t, err
	}
	t.watched = reads + m.switches

	sent, err := m.sent()
	t.sent += sent
	return t, err
}

// executed returns how many commands the nodes have executed since the meter started.
func (m *meter) executed() (total int64, err error) {
	for _, n := range m.fleet.Nodes {
		count, err := n.Executed()
		if err != nil {
			return 0, err
		}
		total += count
	}
	return total - m.executedBefore, nil
}

// reads returns how many GETs the clients have sent. It uses MONITOR, because the servers' counters
// include the calls inside scripts.
func (m *meter) reads() (reads int64, err error) {
	for _, r := range m.records {
		commands, err := r.Commands(time.Now())
		if err != nil {
			return 0, err
		}
		reads += int64(commands["get"])
	}
	return reads, nil
}

func (m *meter) sent() (sent int64, err error) {
	for _, r := range m.records {
		commands, err := r.Commands(time.Now())
		if err != nil {
			return 0, err
		}
		for _, times := range commands {
			sent += int64(times)
		}
	}
	return sent, nil
}
