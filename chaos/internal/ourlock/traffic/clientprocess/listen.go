package clientprocess

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"os"

	"github.com/quorumlock/redlock/chaos/history"
)

// listen handles the process's output until the process has exited and the pipe is empty.
func (p *Process) listen(out *os.File) {
	lines := bufio.NewReader(out)
	for {
		data, err := lines.ReadBytes('\n')
		if err != nil {
			break // end of output; discard a truncated last line
		}
		var m message
		if err := json.Unmarshal(data, &m); err != nil {
			p.starter.failed(fmt.Errorf("apart: %s wrote %q: %w", history.Owner(p.number), data, err))
			break
		}
		p.handle(&m)
	}
	_ = out.Close()
	if !p.isEnding() {
		_ = p.child.Kill()
		how := p.child.Status()
		if how == nil {
			how = errTooEarly
		}
		p.starter.failed(fmt.Errorf("apart: the process of %s exited unexpectedly: %w\n%s", history.Owner(p.number), how, p.errs.String()))
	}
	_ = p.in.Close()
	close(p.ended)
}

var errTooEarly = errors.New("exit status 0 without a request to exit")

func (p *Process) handle(m *message) {
	p.mu.Lock()
	p.run.Attempts.Add(m.Attempts - p.attempts)
	p.attempts = m.Attempts
	p.mu.Unlock()
	switch {
	case m.Event != nil:
		p.record(*m.Event)
	case m.Ask != nil:
		m.Ask.Access.Client = p.number
		answer := p.run.Store.Access(m.Ask.Access)
		_ = p.requests.write(request{Number: m.Ask.Number, Answer: &answer}) // fails only if the process has exited
	case m.Caught:
		select {
		case p.atGate <- struct{}{}:
		default:
		}
	case m.Done != 0:
		p.confirm(m)
	}
}

// confirm wakes the caller that waits for a completed request.
func (p *Process) confirm(m *message) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if m.Use != nil {
		p.use = *m.Use
	}
	if done := p.waiting[m.Done]; done != nil {
		delete(p.waiting, m.Done)
		close(done)
	}
}

// record records an event of the client process, keeping the event's own timestamp.
func (p *Process) record(e history.Event) {
	e.Client = p.number
	p.starter.log.Put(e)
	p.run.Progress.Follow(&e)
	p.mu.Lock()
	defer p.mu.Unlock()
	switch e.Kind {
	case history.Begin:
		p.calls = max(p.calls, e.Call)
	case history.Holds:
		if !p.held[e.Token] {
			p.held[e.Token] = true
			p.run.Progress.Granted(e.Name, int(p.run.Attempts.Load()))
		}
	case history.Release, history.Lost:
		delete(p.held, e.Token)
	}
}
