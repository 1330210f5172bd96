package report

import (
	"cmp"
	"encoding/json"
	"slices"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/humanize"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
)

// Settings say what a run tested.
type Settings struct {
	TTL     Range     `json:"ttl_ms"`
	Options *Options  `json:"options,omitempty"` // nil if the lock under test chooses its own
	Passed  []string  `json:"passed,omitempty"`  // the options that a scenario has passed to a command, which may ignore them
	Servers []string  `json:"servers,omitempty"` // each node's kind and version
	Version string    `json:"version,omitempty"` // of this project
	Date    time.Time `json:"date,omitzero"`     // when the run ended

	// Conditions describe the clock rates and network faults that a plan has from its start.
	Conditions []string `json:"conditions,omitempty"`
}

// Options are the options of the clients of package redlock. A guard or RetryFor of zero is off.
type Options struct {
	NodeTimeout    float64 `json:"node_timeout_ms"`
	ConnectTimeout float64 `json:"connect_timeout_ms"`
	RetryFor       float64 `json:"retry_for_ms"`
	RestartGuard   float64 `json:"restart_guard_ms"`
	LossGuard      float64 `json:"loss_guard_ms"`
	Fencing        bool    `json:"fencing"`
	Drift          float64 `json:"drift"` // the drift allowance, as a share of the TTL
}

func settingsOf(h *history.Header) Settings {
	s := Settings{TTL: ttlRange(h), Servers: h.Servers, Version: h.Version, Date: h.Date, Conditions: conditions(h)}
	if isOtherLock := h.Connect == 0; isOtherLock {
		s.Passed = passedOptions(h)
		return s
	}

	s.Options = &Options{
		NodeTimeout: millis(h.Timeout), ConnectTimeout: millis(h.Connect), RetryFor: millis(max(h.RetryFor, 0)),
		RestartGuard: millis(h.RestartGuard), LossGuard: millis(h.LossGuard), Fencing: h.Fencing, Drift: h.Drift,
	}
	return s
}

// passedOptions describes the options that are set in the header.
func passedOptions(h *history.Header) (all []string) {
	add := func(name string, value time.Duration) {
		if value > 0 {
			all = append(all, name+" "+humanize.Length(value))
		}
	}
	add("node timeout", h.Timeout)
	add("outage retries", h.RetryFor)
	add("restart guard", h.RestartGuard)
	add("loss guard", h.LossGuard)

	if h.Fencing {
		all = append(all, "fencing")
	}
	return all
}

func ttlRange(h *history.Header) Range {
	return Range{Min: millis(cmp.Or(h.MinTTL, h.MaxTTL)), Max: millis(h.MaxTTL)}
}

// conditions describes the faults of a plan that are not steps, and so have no events.
func conditions(h *history.Header) (all []string) {
	var p plan.Plan
	if json.Unmarshal(h.PlanData, &p) != nil {
		return nil // a scenario has no plan data
	}

	addRates := func(owner string, rates []float64) {
		if slices.ContainsFunc(rates, func(rate float64) bool { return rate != 1 }) {
			all = append(all, owner+" clocks at rate "+rangeOf(rates...).format(number))
		}
	}
	addRates("node", p.NodeRates)
	addRates("client", p.ClientRates)

	if hasNewNodes := h.Backend != "sim" && h.Backend != "urls"; hasNewNodes && h.MinUptime > 0 {
		all = append(all, "new nodes, which do not vote for the first "+humanize.Length(h.MinUptime))
	}

	network := &p.Network
	if network.Delay.Max > 0 {
		all = append(all, "one-way latency of "+rangeOf(millis(network.Delay.Min), millis(network.Delay.Max)).format(length))
	}
	addShare := func(share float64, messages string) {
		if share > 0 {
			all = append(all, percent(share)+" of "+messages)
		}
	}
	addShare(network.DropRequest, "requests lost")
	addShare(network.DropReply, "replies lost")
	addShare(network.Duplicate, "requests duplicated")
	addShare(network.Delayed, "requests delayed by up to "+humanize.Length(network.Late.Max))
	return all
}

// Servers describes the servers of a run, such as "Redis 7.0.15" or "Redis 7.0.15 and Valkey 8.1.1".
func Servers(h *history.Header) string { return describeServers(h.Servers) }

func describeServers(servers []string) string {
	return humanize.Clean(cmp.Or(humanize.Listed(distinct(servers)), "unidentified servers"))
}

// TTLs describes the TTLs of a run, such as "2 s" or "300 ms to 1.5 s".
func TTLs(h *history.Header) string { return ttlRange(h).format(length) }
