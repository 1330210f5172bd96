package redisnode

import (
	"context"
	"errors"
	"fmt"

	"github.com/redis/go-redis/v9/auth"
)

// A stream is a node's subscription to a streaming credentials provider. It lasts until the node
// is closed, because a provider may stop for good when its last listener leaves.
type stream struct {
	latest *login
	err    error              // the provider's last error, if it came after latest
	usable bool               // new connections log in with latest
	end    context.CancelFunc // unsubscribes; nil before the first subscription
}

// subscribe returns the latest credentials, and subscribes first if necessary.
func (p *provider) subscribe(context.Context) (*login, error) {
	s := p.sender
	s.mu.Lock()
	before := p.stream
	s.mu.Unlock()
	if before.usable {
		return before.latest, nil
	}
	ctx, end := context.WithCancel(s.closeCtx)
	// The listener is a pointer because providers compare listeners.
	first, unsubscribe, err := s.options.StreamingCredentialsProvider.Subscribe(&streamListener{ctx, p})
	if err == nil && unsubscribe != nil {
		context.AfterFunc(ctx, func() { _ = unsubscribe() })
	}
	if err == nil && first == nil {
		err = errors.New("returned no credentials")
	}
	if err != nil {
		end()
		return nil, err
	}
	if before.end != nil {
		before.end()
	}
	l := loginOf(first)
	p.update(func() {
		if p.stream.latest == before.latest { // otherwise OnNext has already delivered newer credentials
			p.rotateLocked(l)
		}
		l, p.stream.usable, p.stream.end = p.stream.latest, true, end
	})
	return l, nil
}

func loginOf(credentials auth.Credentials) *login {
	user, password := credentials.BasicAuth()
	return &login{user, password}
}

func (p *provider) rotateLocked(l *login) {
	p.stream.latest, p.stream.err, p.stream.usable = l, nil, p.stream.end != nil
	if c := p.sender.conn; c != nil {
		c.wakeWriter()
	}
}

// loginFailed adds the provider's last error, if any, to a refused login. In that case the stream
// may be dead, so the next dial subscribes again.
func (p *provider) loginFailed(err error) error {
	if p == nil || !IsRefusedLogin(err) {
		return err
	}
	p.update(func() {
		if p.stream.err != nil {
			p.stream.usable = false
			err = fmt.Errorf("%w (%s)", err, p.stream.err.Error())
		}
	})
	return err
}

// A streamListener implements auth.CredentialsListener for one subscription.
type streamListener struct {
	ctx context.Context // ends with the subscription
	*provider
}

func (l *streamListener) OnNext(credentials auth.Credentials) {
	if credentials != nil && l.ctx.Err() == nil {
		next := loginOf(credentials)
		l.update(func() { l.rotateLocked(next) })
	}
}

// OnError keeps the current login, which may be valid for a long time.
func (l *streamListener) OnError(err error) {
	if err != nil && l.ctx.Err() == nil {
		l.update(func() { l.stream.err = fmt.Errorf("%s: %w", l.name, err) })
	}
}

// nextLoginLocked returns the credentials that c has yet to send, or nil.
func (c *conn) nextLoginLocked() *login {
	if p := c.sender.provider; p != nil && p.stream.latest != c.login {
		return p.stream.latest
	}
	return nil
}

// authenticatedLocked records the reply to AUTH. After a refusal the previous login stays valid.
func (c *conn) authenticatedLocked(err error) {
	if c.isRetiredLocked() {
		return
	}
	p := c.sender.provider
	p.refusal = nil
	if err != nil {
		p.refusal = fmt.Errorf("AUTH with an update from %s: %w", p.name, WithoutArguments(err))
	}
	p.notify()
}
