package cluster

import (
	"fmt"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
	"github.com/quorumlock/redlock/internal/testbed/proxy"
)

var errNoSnapshots = fmt.Errorf("%s: %w: only -backend sim keeps snapshots of nodes", plan.RestartStale, ErrCannot)

// Can implements [Cluster].
func (c *proxied) Can(fault string) error {
	switch fault {
	case plan.Cut:
		return c.canCut()
	case plan.DiskFull:
		return c.canFill()
	case plan.RestartStale:
		return errNoSnapshots
	default:
		return c.servers[0].can(fault)
	}
}

// Begin implements [Cluster]. A server fault waits until the server has recovered from its previous
// fault, which may take longer than the plan allows for.
func (c *proxied) Begin(s *plan.Step, target int) (end func(), err error) {
	fault, _ := plan.Find(s.Fault)
	switch fault.On {
	case plan.ClientClocks:
		return c.clocks.Begin(s, target), nil
	case plan.Messages:
		return c.addProxyFault(s, target, fault.Proxy(s)), nil
	case plan.ServerClocks:
		return c.setClock(s, target)
	case plan.Servers:
		busy := c.busy[target-1]
		busy <- struct{}{}
		end, err = c.beginServerFault(s, target)
		if err != nil {
			<-busy
			return nil, err
		}
		heal := end
		return func() { heal(); <-busy }, nil
	}
	return nil, fmt.Errorf("%s: %w", s.Fault, ErrCannot)
}

// beginServerFault injects a fault into the server itself, such as a kill, pause or flush.
func (c *proxied) beginServerFault(s *plan.Step, node int) (end func(), err error) {
	server := c.servers[node-1]
	switch s.Fault {
	case plan.Kill, plan.RestartForget, plan.RestartLate:
		return c.kill(s, node)
	case plan.Cut:
		return c.cut(s, node)
	case plan.DiskFull:
		return c.fill(s, node)
	case plan.Pause:
		if err := server.pause(); err != nil {
			return nil, err
		}
		return func() {
			// Verify the pause at its end, because it can end early. For example, the kernel sends
			// SIGCONT to a stopped server when the shell that started the run exits.
			if paused, err := server.isPaused(); err == nil && paused {
				c.seen(history.Event{Node: node, Fault: s.Fault}, "it is stopped")
			}
			c.report(server.resume())
		}, nil
	case plan.Flush:
		if err := server.flush(); err != nil {
			return nil, err
		}
		if _, _, ok, err := server.get(plan.NameOf(1)); err == nil && !ok {
			c.seen(history.Event{Node: node, Fault: s.Fault}, "it is empty")
		}
		return func() {}, nil
	case plan.Evict, plan.LoseFences:
		keys := c.Plan.LostKeys(s.Fault)
		if err := server.remove(keys); err != nil {
			return nil, err
		}
		if _, _, ok, err := server.get(keys[0]); err == nil && !ok {
			c.seen(history.Event{Node: node, Fault: s.Fault}, "it has no such key")
		}
		return func() {}, nil
	case plan.NoScript:
		if err := server.flushScripts(); err != nil {
			return nil, err
		}
		c.seen(history.Event{Node: node, Fault: s.Fault}, "it says so")
		return func() {}, nil
	}
	return nil, fmt.Errorf("%s: %w", s.Fault, ErrCannot)
}

func (c *proxied) seen(e history.Event, text string) {
	e.Kind, e.Text = history.Seen, text
	c.Log.Add(e)
}

// report records a non-nil error from ending a fault as a Heal event in the history.
func (c *proxied) report(err error) {
	if err != nil {
		c.Log.Add(history.Event{Kind: history.Heal, Text: err.Error()})
	}
}

// addProxyFault adds the fault to the proxies between a node and the step's clients, or all clients
// if the step names none.
func (c *proxied) addProxyFault(s *plan.Step, node int, fault proxy.Fault) (end func()) {
	var proxies []*proxy.Proxy
	for i := range c.proxies {
		proxies = append(proxies, c.proxies[i][node-1])
	}
	if len(s.Clients) > 0 {
		proxies = proxies[:0]
		for _, client := range s.Clients {
			proxies = append(proxies, c.proxies[client-1][node-1])
		}
	}
	count := func() (n int) {
		for _, p := range proxies {
			n += p.Counts()[fault.Kind]
		}
		return n
	}
	before := count()
	var removes []func()
	for _, p := range proxies {
		removes = append(removes, p.Add(fault))
	}
	return func() {
		if n := count() - before; n > 0 {
			c.seen(history.Event{Node: node, Fault: s.Fault}, fmt.Sprintf("it acted on %d messages", n))
		}
		for _, remove := range removes {
			remove()
		}
	}
}

// kill kills the server, and makes its proxies reset open connections and refuse new connections.
func (c *proxied) kill(s *plan.Step, node int) (end func(), err error) {
	server := c.servers[node-1]
	if err := server.kill(); err != nil {
		return nil, err
	}
	var removes []func()
	for i := range c.proxies {
		p := c.proxies[i][node-1]
		removes = append(removes, p.Add(proxy.Fault{Kind: proxy.Refuse}))
		p.Sever()
	}
	if down, err := server.isDown(); err == nil && down {
		c.seen(history.Event{Node: node, Fault: s.Fault}, "it is down")
	}
	return func() {
		c.report(server.start(s.Fault == plan.Kill))
		c.RecordStart(node)
		for _, remove := range removes {
			remove()
		}
	}, nil
}
