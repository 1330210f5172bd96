package report

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/quorumlock/redlock/chaos/internal/engine/humanize"
)

// tested is the input of the template "tested", which says what one or more runs tested.
type tested struct {
	Settings   []fact
	Faults     []fact
	Conditions []string
}

type fact struct{ Name, Value string }

// describeRuns returns what the runs tested together. They must test the same lock on the same backend,
// with the same seed, and there must be at least one.
func describeRuns(runs []*Summary) tested {
	var (
		ttl        Range
		nodes      []int
		clients    Range
		options    []*Options
		passed     []string
		servers    []string
		conditions []string
		date       time.Time
	)
	for _, run := range runs {
		s := &run.Settings
		ttl = ttl.union(s.TTL)
		nodes = append(nodes, run.Nodes)
		clients = clients.union(rangeOf(float64(run.Clients)))
		passed = append(passed, s.Passed...)
		servers = append(servers, s.Servers...)
		conditions = append(conditions, s.Conditions...)
		if s.Options != nil {
			options = append(options, s.Options)
		}
		if s.Date.After(date) {
			date = s.Date
		}
	}

	first := runs[0]
	lock := cmp.Or(first.Lock, "redlock")
	if len(passed) > 0 {
		lock += ", which was asked for " + humanize.Listed(distinct(passed))
	}
	timeouts, guards := describeOptions(options)
	return tested{
		Settings: []fact{
			{"Lock", lock},
			{"Nodes", anyOf(nodes, humanize.Thousands) + ", with " + clients.format(number) + " clients"},
			{"TTL", ttl.format(length)},
			{"Timeouts", timeouts},
			{"Guards", guards},
			{"Servers", describeServers(servers) + ", backend " + first.Backend},
			{"Version", "quorumlock/redlock " + cmp.Or(first.Settings.Version, "unknown")},
			{"Seed", fmt.Sprint(first.Seed)},
			{"Date", date.UTC().Format("2006-01-02 15:04 UTC")},
		},
		Faults:     describeFaults(runs),
		Conditions: distinct(conditions),
	}
}

func describeOptions(all []*Options) (timeouts, guards string) {
	if len(all) == 0 {
		const unknown = "chosen by the lock, and unknown to the harness"
		return unknown, unknown
	}

	values := func(option func(*Options) float64, format func(float64) string) string {
		var values []float64
		for _, o := range all {
			values = append(values, option(o))
		}
		return anyOf(values, format)
	}
	var fencing []string
	for _, o := range all {
		fencing = append(fencing, map[bool]string{true: "on", false: "off"}[o.Fencing])
	}

	timeouts = fmt.Sprintf("node timeout %s, connect timeout %s, outage retries %s",
		values(func(o *Options) float64 { return o.NodeTimeout }, length),
		values(func(o *Options) float64 { return o.ConnectTimeout }, length),
		values(func(o *Options) float64 { return o.RetryFor }, lengthOrOff))

	guards = fmt.Sprintf("restart guard %s, loss guard %s, fencing %s, drift allowance %s",
		values(func(o *Options) float64 { return o.RestartGuard }, lengthOrOff),
		values(func(o *Options) float64 { return o.LossGuard }, lengthOrOff),
		strings.Join(distinct(fencing), " or "),
		values(func(o *Options) float64 { return o.Drift }, percent))
	return timeouts, guards
}

// describeFaults returns each kind of fault that the runs injected, with its size.
func describeFaults(runs []*Summary) (faults []fact) {
	sizes := map[string][]Size{}
	for _, run := range runs {
		for i := range run.Attacks {
			a := &run.Attacks[i]
			sizes[a.Fault] = append(sizes[a.Fault], a.Size)
		}
	}

	for _, fault := range slices.Sorted(maps.Keys(sizes)) {
		size := covering(sizes[fault])
		faults = append(faults, fact{fault, size.describe(fault)})
	}
	return faults
}

// anyOf lists the distinct values, as in "3 or 5".
func anyOf[T cmp.Ordered](values []T, format func(T) string) string {
	var texts []string
	for _, value := range distinct(values) {
		texts = append(texts, format(value))
	}
	return strings.Join(texts, " or ")
}

func lengthOrOff(ms float64) string {
	if ms == 0 {
		return "off"
	}
	return length(ms)
}
