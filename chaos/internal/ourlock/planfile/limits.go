package planfile

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
	"github.com/quorumlock/redlock/chaos/internal/engine/strictyaml"
)

const (
	maxDuration = 48 * time.Hour
	maxText     = 150
	maxRequests = 200_000 // limit on the estimated requests of a run; each can use 6 KB of memory
)

var classes = []string{string(history.InModel), string(history.Slack), string(history.OutOfModel)}

// checkLimits returns an error for each value in a hand-written plan that is probably a mistake, or
// that would make the run hang, panic or exhaust memory.
func checkLimits(p *plan.Plan) error {
	t, n := &p.Traffic, &p.Network
	node, rate, share, workers := between(1, p.Nodes), between(0.01, 100), between(0.0, 1), between(1, 100)
	long, short := duration(100*time.Microsecond), duration(10*time.Microsecond)
	errs := []error{
		strictyaml.OneOf("class", cmp.Or(string(p.Class), classes[0]), classes),
		matches("breaks", p.Breaks, `^(A[0-5](, A[0-5])*)?$`, `assumptions from "A0" to "A5", such as "A1" or "A1, A2"`),
		matches("key_prefix", p.KeyPrefix, ``, "a short prefix"),
		matches("owner", p.Owner, `^([\pL\pP\pS ][\pL\pM\pN\pP\pS ]*)?$`, "printable text that does not start with a digit"),
		between(1, 15)("nodes", p.Nodes), between(1, 100)("clients", p.Clients), between(1, 100)("names", p.Names),
		workers("traffic.workers", t.Workers), each("traffic.callers", t.Callers, workers), between(0, 100)("slowdown", p.Slowdown),
		long("length", p.Length), long("max_wait", p.MaxWait), long("traffic.beat", t.Beat),
		between(time.Millisecond, time.Minute)("node_timeout", cmp.Or(p.NodeTimeout, time.Millisecond)),
		long("restart_guard", p.RestartGuard), long("loss_guard", p.LossGuard),
		each("ttls", p.TTLs, long), each("ttls", p.TTLs, between(10*time.Millisecond, maxDuration)),
		each("ttls", p.TTLs, func(path string, ttl time.Duration) error {
			return strictyaml.DependsOn(between(0, ttl/2)("stop_margin", p.StopMargin), path)
		}),
		between(0, 0.25)("drift", p.Drift), each("node_rates", p.NodeRates, rate), each("client_rates", p.ClientRates, rate),
		each("client_walls", p.ClientWalls, between(-maxDuration, maxDuration)),
		each("members", p.Members, func(path string, nodes []int) error {
			return errors.Join(strictyaml.DependsOn(each(path, nodes, node), "nodes"), distinct(path, nodes))
		}),
		share("traffic.try", t.Try), share("traffic.keep_alive", t.KeepAlive), share("traffic.extend", t.Extend),
		share("traffic.cancel", t.Cancel), share("traffic.abandon", t.Abandon), share("traffic.do", t.Do),
		share("traffic.options", t.Options), share("traffic.polling", t.Polling), share("traffic.limits", t.Limits),
		share("traffic.second", t.Second), share("traffic.detach", t.Detach), share("traffic.sets", t.Sets),
		share("traffic.patient", t.Patient), share("network.drop_request", n.DropRequest), share("network.drop_reply", n.DropReply),
		share("network.duplicate", n.Duplicate), share("network.delayed", n.Delayed),
		each("steps", p.Steps, func(path string, s plan.Step) error {
			by := long(path+".by", s.By)
			if s.Fault == plan.ClockJump || s.Fault == plan.ClockStrobe || s.Fault == plan.ClientClockJump {
				by = long(path+".by", s.By.Abs())
			}
			return errors.Join(long(path+".at", s.At), long(path+".for", s.For), by, rate(path+".rate", cmp.Or(s.Rate, 1)),
				distinct(path+".nodes", s.Nodes), distinct(path+".clients", s.Clients), matches(path+".reply", s.Reply, `^\PC*$`, "one line"))
		}),
	}
	for _, s := range spans(p) {
		errs = append(errs, short(s.path+".min", s.Min), strictyaml.DependsOn(cmp.Or(short(s.path+".max", s.Max), between(s.Min, maxDuration)(s.path+".max", s.Max)), s.path))
	}
	if t.Try < 1 {
		errs = append(errs, strictyaml.DependsOn(between(time.Millisecond, maxDuration)("traffic.patience.max", t.Patience.Max), "traffic.try"))
	}
	if err := errors.Join(errs...); err != nil || len(p.TTLs) == 0 {
		return err
	}
	if timeout := p.ClientTimeout(); 2*n.Delay.Max >= timeout {
		err := fmt.Errorf(`a round trip would reach the node timeout of %v, which "slowdown" multiplies`, timeout)
		return strictyaml.DependsOn(strictyaml.At("network.delay.max", err), "node_timeout", "slowdown")
	}
	if requests(p) > maxRequests {
		err := fmt.Errorf("the run could send more than %d requests; raise think or hold, or reduce length, nodes, clients or workers", maxRequests)
		return strictyaml.DependsOn(strictyaml.At("traffic", err), "")
	}
	return nil
}

// requests estimates how many requests the nodes receive in a run.
func requests(p *plan.Plan) float64 {
	t, workers := &p.Traffic, 0
	for client := range p.Clients {
		workers += p.WorkersOf(client + 1)
	}
	mean := func(s plan.Span) float64 { return (s.Min + s.Max).Seconds() / 2 }
	// A call that does not wait can fail immediately. A waiting call takes as long as its turn, but
	// retries and renewals still send requests in the meantime.
	turn := (mean(t.Hold) + 4*mean(p.Network.Delay)) * float64(max(workers/p.Names, 1))
	cycle := mean(t.Think) + t.Beat.Seconds() + (1-t.Try)*(1-t.Options)*min(turn, mean(t.Patience))
	cycle = min(cycle, max(mean(t.Think), 0.25*float64(max(p.Slowdown, 1))))
	length := p.Length + max(p.MaxTTL()+p.RestartGuard+p.LossGuard+t.Hold.Max, 8*p.MaxWait)
	return float64(workers*p.Nodes) * length.Seconds() / cycle
}

type namedSpan struct {
	path string
	*plan.Span
}

func spans(p *plan.Plan) []namedSpan {
	t, n := &p.Traffic, &p.Network
	return []namedSpan{
		{"traffic.think", &t.Think}, {"traffic.hold", &t.Hold}, {"traffic.patience", &t.Patience},
		{"traffic.stagger", &t.Stagger}, {"network.delay", &n.Delay}, {"network.late", &n.Late},
	}
}

func between[T int | float64 | time.Duration](least, most T) func(string, T) error {
	return func(path string, v T) error {
		if v < least || v > most {
			return strictyaml.At(path, fmt.Errorf("got %v, want %v to %v", v, least, most))
		}
		return nil
	}
}

// duration returns a check that accepts zero, and durations from least to maxDuration. A smaller
// value probably lacks a unit and was read as nanoseconds.
func duration(least time.Duration) func(string, time.Duration) error {
	return func(path string, d time.Duration) error {
		if d > 0 && d < least {
			return strictyaml.At(path, fmt.Errorf(`%v is below %v; a bare number is in nanoseconds, so write "%[3]ds" or "%[3]dms"`, d, least, int64(d)))
		}
		return between(0, maxDuration)(path, d)
	}
}

func matches(path, v, pattern, want string) error {
	if len(v) > maxText || !regexp.MustCompile(pattern).MatchString(v) {
		return strictyaml.At(path, fmt.Errorf("got %.40q, want %s (at most %d bytes)", v, want, maxText))
	}
	return nil
}

func distinct(path string, numbers []int) error {
	if len(slices.Compact(slices.Sorted(slices.Values(numbers)))) < len(numbers) {
		return strictyaml.At(path, errors.New("a number is repeated"))
	}
	return nil
}

func each[T any](path string, list []T, check func(string, T) error) error {
	var errs []error
	for i, item := range list {
		errs = append(errs, check(fmt.Sprintf("%s[%d]", path, i), item))
	}
	return errors.Join(errs...)
}
