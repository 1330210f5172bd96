package doctor

import (
	"context"
	"fmt"
	"math"
	"strconv"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/quorumlock/redlock/internal/redis/redisnode"
	"github.com/quorumlock/redlock/internal/wait"
)

// A reading is one measurement of how far a master's clock is ahead of the local clock. The offset
// has a lower and an upper bound, because the server read its clock at an unknown point of the
// round trip.
type reading struct {
	at          time.Duration // the local time at which the reply arrived
	least, most time.Duration
}

// sent returns the local time at which the request was sent.
func (r reading) sent() time.Duration { return r.at - (r.most - r.least) }

// moved returns the smallest change in the clock offset that is consistent with both readings. It
// returns 0 if their ranges overlap.
func moved(from, to reading) time.Duration {
	switch {
	case to.least > from.most:
		return to.least - from.most
	case to.most < from.least:
		return to.most - from.least
	default:
		return 0
	}
}

// Thresholds for the differences between clocks.
const (
	driftFactor = 0.01   // the rate error that the lock tolerates
	maxSlew     = 500e-6 // the largest rate error that NTP corrects
	maxOffset   = time.Second
)

// step returns the largest jump between consecutive readings, or 0 if a constant rate explains
// the readings. It uses upper bounds for the rate and for each interval, so that a delayed reply
// cannot make a wrong rate look like a jump.
func step(readings []reading) time.Duration {
	tolerance := max(driftFactor, 2*maxDrift(readings))
	var largest time.Duration
	for i := 1; i < len(readings); i++ {
		from, to := readings[i-1], readings[i]
		d := moved(from, to)
		if float64(d.Abs()) > tolerance*float64(to.at-from.sent()) && d.Abs() > largest.Abs() {
			largest = d
		}
	}
	return largest
}

// maxDrift returns the tightest upper bound that a pair of readings puts on the magnitude of a
// constant rate error, or +Inf if no pair gives a bound.
func maxDrift(readings []reading) float64 {
	bound := math.Inf(1)
	for i, from := range readings {
		for _, to := range readings[i+1:] {
			if shortest := to.sent() - from.at; shortest > 0 {
				bound = min(bound, float64(max(to.most-from.least, from.most-to.least))/float64(shortest))
			}
		}
	}
	return bound
}

// rate returns bounds on how much faster the server's clock runs than the local clock, as a
// fraction that is negative for a slower clock. It uses the pair of readings with the tightest
// bounds.
func rate(readings []reading) (least, most float64) {
	least, most = math.Inf(-1), math.Inf(1)
	for i, from := range readings {
		for _, to := range readings[i+1:] {
			over := float64(to.at - from.at)
			low, high := float64(to.least-from.most)/over, float64(to.most-from.least)/over
			if high-low < most-least {
				least, most = low, high
			}
		}
	}
	return least, most
}

// isRateConclusive reports whether the readings prove the rate error to be either within or beyond
// driftFactor.
func isRateConclusive(readings []reading) bool {
	least, most := rate(readings)
	return least > driftFactor || most < -driftFactor || -driftFactor <= least && most <= driftFactor
}

func offset(_ *fleet, known []*master) []finding {
	var ahead, behind *master
	for _, m := range known {
		if ahead == nil || m.clock[0].least > ahead.clock[0].least {
			ahead = m
		}
		if behind == nil || m.clock[0].most < behind.clock[0].most {
			behind = m
		}
	}
	if ahead == nil {
		return nil
	}
	d := ahead.clock[0].least - behind.clock[0].most
	if d <= maxOffset {
		return nil
	}
	return []finding{{Level: warn, Nodes: []string{behind.name, ahead.name},
		Text: fmt.Sprintf("the clocks are %v apart", d.Round(time.Millisecond))}}
}

func stepped(_ *fleet, m *master) (level, text string) {
	if d := step(m.clock); d != 0 {
		return fail, fmt.Sprintf("the clock jumped by %v during the check: keys expire early or late", d.Round(time.Millisecond))
	}
	return "", ""
}

func uneven(_ *fleet, m *master) (level, text string) {
	least, most := rate(m.clock)
	text = fmt.Sprintf("the clock rate differs from this host's by %+.2f%%", 50*(least+most))
	switch {
	case step(m.clock) != 0:
		return "", ""
	case !isRateConclusive(m.clock):
		return unknown, "replies are too slow to measure the clock rate in this time: use a longer -watch"
	case least > driftFactor || most < -driftFactor:
		return fail, text + ", more than the 1% drift that the lock allows"
	case least > maxSlew || most < -maxSlew:
		return warn, text
	default:
		return "", ""
	}
}

// infoTime reads the clock from INFO, for servers that have disabled TIME.
func infoTime(ctx context.Context, conn *redis.Conn) (time.Time, error) {
	text, err := conn.Info(ctx, "server").Result()
	if err != nil {
		return time.Time{}, err
	}
	micros, err := strconv.ParseInt(redisnode.ParseInfo(text)["server_time_usec"], 10, 64)
	if err != nil {
		return time.Time{}, errOmitted
	}
	return time.UnixMicro(micros), nil
}

func (r *reader) readClock(ctx context.Context) {
	conn := r.reads.Conn()
	defer conn.Close()
	right, now := "+time", func() (time.Time, error) { return conn.Time(ctx).Result() }
	if _, err := now(); isDisabled(err) { // this call also connects, before the measurement starts
		right, now = "+info", func() (time.Time, error) { return infoTime(ctx, conn) }
	}
	start := time.Now()
	for i := 0; i < readings || time.Since(start) < maxWatchFactor*r.watch && !isRateConclusive(r.clock); i++ {
		if wait.For(ctx, time.Until(start.Add(r.watch*time.Duration(i)/(readings-1)))) != nil {
			r.unread["clock"] = gap{right, ctx.Err()}
			return
		}
		sent := time.Since(start)
		theirs, err := now()
		if err != nil {
			r.unread["clock"] = gap{right, err}
			return
		}
		heard, ahead := time.Since(start), theirs.Sub(start.Round(0))
		r.clock = append(r.clock, reading{at: heard, least: ahead - heard, most: ahead - sent + time.Microsecond})
	}
	r.facts["clock"] = collected
}
