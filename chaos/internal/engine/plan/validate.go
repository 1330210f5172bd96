package plan

import (
	"fmt"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/strictyaml"
)

// Validate returns an error that names the plan's first invalid value, or nil.
func (p *Plan) Validate() error {
	switch {
	case p.Nodes < 1 || p.Clients < 1 || p.Names < 1 || p.Traffic.Workers < 1:
		return fmt.Errorf("plan %q: %d nodes, %d clients, %d names, %d workers, want at least one of each",
			p.Name, p.Nodes, p.Clients, p.Names, p.Traffic.Workers)
	case len(p.TTLs) == 0 || p.Length <= 0:
		return fmt.Errorf("plan %q: %d TTLs and length %v, want at least one TTL and a positive length", p.Name, len(p.TTLs), p.Length)
	case p.RestartGuard != 0 && p.RestartGuard < p.MaxTTL():
		return fmt.Errorf("plan %q: restart guard %v, want 0 or at least the longest TTL, %v", p.Name, p.RestartGuard, p.MaxTTL())
	case p.LossGuard != 0 && p.LossGuard < p.MaxTTL():
		return fmt.Errorf("plan %q: loss guard %v, want 0 or at least the longest TTL, %v", p.Name, p.LossGuard, p.MaxTTL())
	case p.LossGuard != 0 && p.Quorum() == 1:
		return fmt.Errorf("plan %q: the loss guard needs at least two nodes for every client", p.Name)
	case p.Traffic.Sets > 0 && (p.Names < 2 || p.MaxWait <= 0):
		return fmt.Errorf("plan %q: lock sets with %d names and a MaxWait of %v, want at least 2 names and a limit", p.Name, p.Names, p.MaxWait)
	case p.Class == history.OutOfModel == (p.Breaks == ""):
		return fmt.Errorf("plan %q: class %q, but it breaks %q", p.Name, p.Class, p.Breaks)
	}
	for i := range p.Steps {
		if err := p.Steps[i].validate(p); err != nil {
			return fmt.Errorf("plan %q: %w", p.Name, strictyaml.At(fmt.Sprintf("steps[%d]", i), err))
		}
	}
	return nil
}

func (s *Step) validate(p *Plan) error {
	fault, ok := Find(s.Fault)
	if !ok {
		return fmt.Errorf("unknown fault %q", s.Fault)
	}
	for _, n := range s.Nodes {
		if n < 1 || n > p.Nodes {
			return fmt.Errorf("%s targets node %d, but there are only %d", s.Fault, n, p.Nodes)
		}
	}
	for _, c := range s.Clients {
		if c < 1 || c > p.Clients {
			return fmt.Errorf("%s targets client %d, but there are only %d", s.Fault, c, p.Clients)
		}
	}
	switch {
	case fault.On.OfClients() && len(s.Clients) == 0:
		return fmt.Errorf("%s targets no client", s.Fault)
	case !fault.On.OfClients() && len(s.Nodes) == 0:
		return fmt.Errorf("%s targets no node", s.Fault)
	case s.At < 0 || s.For < 0 || s.At+s.For > p.Length:
		return fmt.Errorf("%s starts at %v and lasts %v, but the plan lasts %v", s.Fault, s.At, s.For, p.Length)
	case fault.Instant && s.For != 0:
		return fmt.Errorf("%s is instant and takes no \"for\"", s.Fault)
	case !fault.Instant && s.For == 0:
		return fmt.Errorf("%s needs a nonzero \"for\"", s.Fault)
	case fault.Uses&UsesRate != 0 && s.Rate <= 0:
		return fmt.Errorf("%s with rate %v, want above 0", s.Fault, s.Rate)
	case fault.Uses&UsesBy != 0 && s.By == 0:
		return fmt.Errorf("%s needs a nonzero \"by\"", s.Fault)
	case fault.Uses&UsesReply != 0 && s.Reply == "":
		return fmt.Errorf("%s needs a \"reply\"", s.Fault)
	}
	return nil
}
