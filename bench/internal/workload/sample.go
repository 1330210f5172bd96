package workload

import (
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/quorumlock/redlock/internal/redis/resp"
	"github.com/quorumlock/redlock/internal/tools/cost"
)

const (
	steadyJobs    = 200 // enough that the first and last jobs hardly affect the mean
	maxSampleJobs = 2 * steadyJobs
	fewJobs       = 10          // below this number, a simulation shortens its jobs instead
	maxSampleRuns = 50          // limit on the runs of a sample under once, which all have contenders
	maxLongWaits  = 20          // limit on waiters that poll hundreds of times or more
	maxSimulated  = 50_000      // limit on commands for all node counts; about 10 s of CPU time
	startWindow   = time.Minute // a real-time run starts all its jobs within this time

	maxSampleHosts = 50 // limits the connections to each node
	fewHosts       = 5  // a sample that is still too large with this many hosts gets shorter jobs
)

// steady returns the workload with enough jobs to represent the steady state. The number of jobs is
// adjusted to give a whole number of contended jobs.
func (c *Config) steady() Spec {
	w := c.Workload
	if w.Tick > 0 { // whole periods, and enough time for many calls of Ping
		w.Jobs = w.PerPeriod * max(int(day/w.Period), 1)
		return w
	}

	w.Jobs = steadyJobs
	if w.Contended == 0 {
		return w
	}
	contenders := max(w.Contenders(), 1)
	if w.Wait && w.Duration > min(time.Hour, 500*w.TTL) { // predicting a long wait is slow
		contenders = min(contenders, maxLongWaits)
	}
	w.Jobs = int(math.Round(float64(contenders) / w.Contended))
	return w
}

// endless returns the steady workload for the figures per job. A sample can need fewer CLIENT TRACKING
// commands per job, because its first jobs meet no release, and its last jobs no extension.
func (c *Config) endless() Spec {
	w := c.steady()
	w.Endless = true
	return w
}

// Sample returns the reduced workload that is actually run. It has at least one contended job if
// the full workload has any. It may have fewer jobs and fewer hosts. Its jobs may be shortened in a
// simulation, but never in real time.
func (c *Config) Sample(quick bool) Spec {
	w := c.steady()
	w.Hosts = min(w.Hosts, maxSampleHosts)
	if w.Tick > 0 {
		return c.samplePeriods(w, quick)
	}

	limit := func(jobs int) {
		w.Jobs = min(w.Jobs, jobs)
		if w.Contended > 0 {
			w.Contended = max(w.Contended, 1/float64(w.Jobs))
		}
	}
	limit(maxSampleJobs)
	if quick {
		limit(fewJobs)
	}
	if c.RealTime {
		limit(max(int(startWindow/w.Interval), 1))
		for w.Hosts > fewHosts && c.commands(w) > maxSimulated {
			w.Hosts = halveHosts(w.Hosts)
		}
		return w
	}
	for commands := c.commands(w); commands > maxSimulated; commands = c.commands(w) {
		switch {
		case w.Jobs > fewJobs:
			limit(max(w.Jobs*maxSimulated/commands/fewJobs, 1) * fewJobs)
		case w.Hosts > fewHosts:
			w.Hosts = halveHosts(w.Hosts)
		case w.Ping > 0 && w.Interval > w.Duration: // most calls of Ping fall between the jobs
			w.Interval = (w.Interval / 2).Round(time.Millisecond)
		default:
			w.Duration = (w.Duration / 2).Round(time.Millisecond)
		}
	}
	return w
}

// samplePeriods reduces a workload under once: first to fewer periods, then to fewer jobs per
// period, then to fewer hosts, and then to a shorter period, which still has a run and an idle tick.
func (c *Config) samplePeriods(w Spec, quick bool) Spec {
	runs, budget := maxSampleRuns, maxSimulated
	if quick {
		runs, budget = fewJobs, maxSimulated/20
	}
	periods := w.periods()
	w.PerPeriod = min(w.PerPeriod, runs)
	w.Jobs = w.PerPeriod * min(periods, runs/w.PerPeriod)

	for c.commands(w) > budget {
		switch {
		case w.periods() > 1:
			w.Jobs = w.PerPeriod * (w.periods() / 2)
		case w.PerPeriod > 1:
			w.PerPeriod /= 2
			w.Jobs = w.PerPeriod
		case w.Hosts > fewHosts:
			w.Hosts = halveHosts(w.Hosts)
		case w.Period >= 2*time.Second:
			w.Period = (w.Period / 2).Truncate(time.Second)
			w.Tick = min(w.Tick, w.Period/2)
			w.Duration = min(w.Duration, w.Period/4)
		default: // package once has no shorter period
			return w
		}
	}
	return w
}

func halveHosts(hosts int) int { return max(hosts/2, fewHosts) }

func (c *Config) commands(w Spec) (sum int) {
	for _, nodes := range c.Masters {
		sum += w.Predict(nodes).Total().Received
	}
	return sum
}

// HasRandomOrder reports whether the sample's watched jobs overlap on one client in real time. Any delay
// can then change the order of their requests, which decides the number of CLIENT TRACKING commands.
func (c *Config) HasRandomOrder(sample Spec) bool {
	overlaps := sample.Jobs > 1 && sample.Job(1).Start < sample.Job(0).End
	return c.RealTime && overlaps && !sample.ShortLived && sample.IsWatched()
}

// Expected returns the prediction for a run of the sample. If the order of its requests was random, the
// prediction takes the number of CLIENT TRACKING commands from the result.
func (c *Config) Expected(sample Spec, nodes int, r Result) cost.Prediction {
	p := sample.Predict(nodes)
	if c.HasRandomOrder(sample) {
		p.Holders.Tracking = tracking.Times(r.Commands[TrackingCommand])
	}
	return p
}

// PerJob is the mean cost of a job and its contenders, summed over all nodes.
type PerJob struct {
	Received, Executed, BytesIn, BytesOut float64
	Watch                                 float64 // the part of Received that watches the key
}

// SteadyState returns the cost per job, without the one-time setup of long-lived clients. It
// scales the sample's result by the ratio of the predictions for the workload and for the sample,
// which is 1 unless [Config.Reduced] reports true. Bytes are not predicted.
func (c *Config) SteadyState(sample Spec, nodes int, r Result) (predicted, measured PerJob) {
	w := c.endless()
	from, to := c.Expected(sample, nodes, r), w.Predict(nodes)
	setup, rest := split(w, nodes, to)
	sampleSetup, sampleRest := split(sample, nodes, from)
	if !w.ShortLived {
		setup = 0
	}
	perJob := func(outsideSetup float64, inSetup int) float64 {
		return (outsideSetup + float64(inSetup)*ratio(setup, sampleSetup)) / float64(w.Jobs)
	}
	bytes := func(total, inSetup, contenders int, sizes fixedSizes) float64 {
		return perJob(sizes.scale(total-inSetup-contenders, from.Holders, to.Holders)+
			sizes.scale(contenders, from.Contenders, to.Contenders), inSetup)
	}
	watch, sampleWatch := to.Holders.Watch().Received, from.Holders.Watch().Received

	predicted = PerJob{
		Received: ratio(setup+rest.Received, w.Jobs),
		Executed: ratio(setup+rest.Executed, w.Jobs),
		Watch:    ratio(watch, w.Jobs),
	}
	return predicted, PerJob{
		Received: perJob(float64(r.Received-r.Setup.Received)*ratio(rest.Received, sampleRest.Received), r.Setup.Received),
		Executed: perJob(float64(r.Executed-r.Setup.Received)*ratio(rest.Executed, sampleRest.Executed), r.Setup.Received),
		BytesIn:  bytes(r.BytesIn, r.Setup.BytesIn, r.Contenders.BytesIn, requestSizes),
		BytesOut: bytes(r.BytesOut, r.Setup.BytesOut, r.Contenders.BytesOut, replySizes),
		Watch:    perJob(float64(r.Watch())*ratio(watch, max(sampleWatch, 1)), 0),
	}
}

// fixedSizes are the bytes, in one direction, of the commands whose share of a sample can differ widely
// from their share of the workload.
type fixedSizes struct {
	ping     int
	switches int // a pair of CLIENT TRACKING commands
}

var (
	requestSizes = fixedSizes{
		ping: len(resp.AppendCommand(nil, "ping")),
		switches: len(resp.AppendCommand(nil, "client", "tracking", "on")) +
			len(resp.AppendCommand(nil, "client", "tracking", "on", "optin")),
	}
	replySizes = fixedSizes{ping: len("+PONG\r\n"), switches: 2 * len("+OK\r\n")}
)

func (s fixedSizes) of(b cost.Breakdown) int {
	return s.ping*b.Ping.Received + s.switches*b.Tracking.Received/2
}

// scale scales measured bytes by the ratio of two predictions: the second breakdown divided by
// the first. It treats the commands of fixed size separately.
func (s fixedSizes) scale(bytes int, from, to cost.Breakdown) float64 {
	factor := ratio(to.Locking().Plus(to.Read).Received, max(from.Locking().Plus(from.Read).Received, 1))
	return float64(bytes-s.of(from))*factor + float64(s.of(to))
}

func ratio(a, b int) float64 { return float64(a) / float64(b) }

// split divides p, the prediction for w, into the commands of [Result].Setup and all others.
func split(w Spec, nodes int, p cost.Prediction) (setup int, rest cost.Count) {
	handshakes := w.holding().Handshake.Times(nodes * w.allClients())
	return handshakes.Received, p.Total().Minus(handshakes)
}

// Describe returns a phrase such as "200 jobs of 1m30s (20 contended)".
func Describe(sample Spec) string {
	phrase := fmt.Sprintf("%s of %v (%d contended)", countJobs(sample.Jobs), sample.Duration, sample.Contenders())
	if sample.OtherHosts() > 1 {
		phrase += fmt.Sprintf(" on %d hosts", sample.Hosts)
	}

	var calls []string
	if sample.Tick > 0 {
		calls = append(calls, fmt.Sprintf("%d idle ticks", sample.idleTicks(holder)+sample.idleTicks(contender)))
	}
	if sample.Ping > 0 {
		calls = append(calls, fmt.Sprintf("%d calls of Ping", sample.pings()*(1+sample.OtherHosts())))
	}
	if len(calls) > 0 {
		phrase += " with " + strings.Join(calls, " and ")
	}
	return phrase
}

func countJobs(n int) string {
	if n == 1 {
		return "1 job"
	}
	return fmt.Sprintf("%d jobs", n)
}

// Method describes how the sample is run.
func (c *Config) Method(sample Spec) string {
	how := "simulated time on embedded nodes without latency"
	switch {
	case c.Servers != nil:
		how = "real time on your servers"
	case c.RealTime:
		how = "real time on local Redis servers"
	}
	return fmt.Sprintf("The real client ran %s in %v of %s.", Describe(sample), sample.Length().Round(100*time.Millisecond), how)
}

// Reduced reports whether [Config.SteadyState] must scale the sample's result.
func (c *Config) Reduced(sample Spec) bool {
	return sample != c.steady() || sample.Predict(1).Holders != c.endless().Predict(1).Holders
}
