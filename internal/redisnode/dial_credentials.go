package redisnode

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/quorumlock/redlock/internal/resp"
)

// slowProvider is how long a provider may take before WatchLogin reports it.
const slowProvider = time.Second

// A login is a user name and a password. A new pointer means that connections must log in again.
type login struct{ user, password string }

func (l *login) basicAuth() (user, password string) { return l.user, l.password }

func (l *login) appendAuth(b []byte) []byte {
	if l.user == "" {
		return resp.AppendCommand(b, "auth", l.password)
	}
	return resp.AppendCommand(b, "auth", l.user, l.password)
}

// A provider calls the credentials provider in a node's options. That user code may block forever,
// so it runs in a limited number of separate goroutines, which a dial can abandon.
type provider struct {
	sender  *sender
	name    string // name of the provider's field in redis.Options
	call    func(context.Context) (*login, error)
	calls   chan struct{} // semaphore that limits concurrent calls
	changed chan struct{} // wakes WatchLogin; capacity 1

	// The sender's mutex guards the fields below.
	asked   bool  // a dial has asked for credentials, and no call has returned since
	overdue error // set if the provider has taken too long to return
	refusal error // error reply to the last AUTH; a new connection clears it
	stream  stream
}

// newProvider returns nil if the options of s have no provider. The precedence is that of go-redis.
func newProvider(s *sender) *provider {
	p := &provider{sender: s, calls: make(chan struct{}, maxDials), changed: make(chan struct{}, 1)}
	switch opt := s.options; {
	case opt.StreamingCredentialsProvider != nil:
		p.name, p.call, p.calls = "StreamingCredentialsProvider", p.subscribe, make(chan struct{}, 1)
	case opt.CredentialsProviderContext != nil:
		p.name, p.call = "CredentialsProviderContext", func(ctx context.Context) (*login, error) {
			user, password, err := opt.CredentialsProviderContext(ctx)
			return &login{user, password}, err
		}
	case opt.CredentialsProvider != nil:
		p.name, p.call = "CredentialsProvider", func(context.Context) (*login, error) {
			user, password := opt.CredentialsProvider()
			return &login{user, password}, nil
		}
	default:
		return nil
	}
	return p
}

// resolve replaces the providers in opt with the credentials for one connection, which it returns.
func (p *provider) resolve(ctx context.Context, opt *redis.Options) (*login, error) {
	if p == nil {
		return nil, nil
	}
	p.update(func() { p.asked = true })
	defer time.AfterFunc(min(slowProvider, p.sender.settings.ConnectTimeout/2), func() {
		p.update(func() {
			if p.asked && p.overdue == nil {
				p.overdue = fmt.Errorf("%s has not returned", p.name)
			}
		})
	}).Stop()
	l, err := p.await(ctx)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", p.name, err)
	}
	opt.StreamingCredentialsProvider, opt.CredentialsProviderContext, opt.CredentialsProvider = nil, nil, l.basicAuth
	return l, nil
}

// await calls the provider and returns its result, or the cause of ctx if ctx ends first.
func (p *provider) await(ctx context.Context) (*login, error) {
	select {
	case p.calls <- struct{}{}:
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	var l *login
	done := make(chan error, 1)
	go func() {
		var err error
		l, err = p.call(ctx)
		p.update(func() {
			// A call that failed because ctx ended still counts as blocked, unless the node is
			// connected and so will not call the provider again.
			if err == nil || ctx.Err() == nil || p.sender.conn != nil {
				p.asked, p.overdue = false, nil
			}
		})
		<-p.calls
		done <- err
	}()
	select {
	case err := <-done:
		return l, err
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

// blameLocked adds the provider's name to a timeout error if a dial is waiting for the provider.
func (p *provider) blameLocked(timeout error) error {
	if p == nil || !p.asked {
		return timeout
	}
	return fmt.Errorf("%w: %s has not returned", timeout, p.name)
}

func (p *provider) update(change func()) {
	p.sender.mu.Lock()
	defer p.sender.mu.Unlock()
	change()
	p.notify()
}

func (p *provider) notify() {
	select {
	case p.changed <- struct{}{}:
	default:
	}
}

// WatchLogin calls report for the credentials problems that may not fail any request yet: a user
// has no password, a provider blocks or reports an error, or the server refuses an update. It calls
// report with nil when the problem is over. WatchLogin may be called only once.
func (n *Node) WatchLogin(report func(error)) {
	if p := n.sender.provider; p != nil {
		go p.watch(report)
	} else if err := CheckUser(n.sender.options); err != nil {
		report(err)
	}
}

func (p *provider) watch(report func(error)) {
	s := p.sender
	var reported error
	for {
		select {
		case <-p.changed:
		case <-s.closeCtx.Done():
			return
		}
		s.mu.Lock()
		problem := cmp.Or(p.overdue, p.stream.err, p.refusal)
		s.mu.Unlock()
		if problem != reported && s.closeCtx.Err() == nil { //nolint:errorlint // each problem is a new value
			reported = problem
			report(problem)
		}
	}
}
