package report

import (
	"fmt"
	"strings"
)

// Ours is the name of this module's client. Baseline is the name of the reference client that sends
// the same commands over raw sockets.
const (
	Ours     = "redlock"
	Baseline = "raw sockets"
)

// labels maps keys to display names. The keys (quantities, parameters and their values)
// appear in the JSON files and must not change. An entry of the form
// "section:key" applies to that section only.
var labels = map[string]string{
	"N":                   "nodes",
	"what":                "case",
	"lock, no contention": "acquire and release",
	"job of 60 s":         "60 s job, 5 extensions",
	"hold of 300 ms":      "300 ms hold",
	"release, undo":       "release or rollback",
	"one node":            "per node",
	"commands:total":      "measured total",
	"commands-lone:total": "measured total",
	"commands:sent":       "seen by MONITOR",
	"bounds:commands":     "measured total",
	"bound":               "predicted limit",
	"16 waiting":          "16 clients",
	"one down":            "one node down",
	"one hung":            "one node hung",
	"one refused":         "one node down",
	"one slow (10 ms)":    "one node slow (10 ms)",

	"workload:total": "measured total",

	"16 in one client waiting": "16 waiters in one client",

	"sent for a lock":    "commands sent",
	"carried out":        "commands executed",
	"processor a pair":   "CPU per pair",
	"allocations a pair": "allocations per pair",
	"failed, total":      "failed in all rounds",
	"locks lost, total":  "lost in all rounds",
	"spinning":           "busy goroutines",
	"job":                "job length",
	"handshakes":         "TLS handshakes",
	"observed":           "observed for",
	"longest":            "max",
	"seldom:connections": "new connections",
	"step":               "operation",

	"three are":             "three nodes",
	"refused":               "down",
	"first error":           "time to first error",
	"longest later error":   "slowest later error",
	"lock after the return": "time to recover",

	"of the ideal":             "utilization",
	"commands a lock and node": "commands per lock and node",
	"formula":                  "predicted commands",
	"beside them":              "SUBSCRIBE and PING",
	"handover p50":             "handoff p50",
	"handover p99":             "handoff p99",
	"p50 in round trips":       "handoff p50 in RTTs",
	"longest in turns":         "longest wait in cycles",
	"fewest locks":             "min locks per waiter",
	"most locks":               "max locks per waiter",
	"locks/s / best other":     "locks/s / best peer",

	"hygiene:nodes":         "case",
	"a third cancelled":     "1 in 3 cancelled",
	"orphans":               "orphaned keys",
	"orphans for 100 locks": "orphaned keys per 100 locks",

	"bytes each":        "memory per lock",
	"goroutines each":   "goroutines per lock",
	"commands/s a node": "commands/s per node",
	"extensions failed": "failed extensions",
	"lost, total":       "lost in all rounds",
	"lost":              "locks lost",

	"each node down":    "node downtime",
	"failures survived": "failures tolerated",
	"closed form":       "predicted availability",
	"without, a year":   "downtime per year",
	"every set down":    "measured, nodes down",
	"every set hung":    "measured, nodes hung",
	"at random":         "measured, random faults",
	"wrong":             "wrong outcomes",
}

// label returns the display name of a key in this section.
func (s *Section) label(key string) string {
	if label, ok := labels[s.Name+":"+key]; ok {
		return label
	}
	if label, ok := labels[key]; ok {
		return label
	}
	return key
}

// phrases maps a parameter name to the format of its values, for text that has no column header.
var phrases = map[string]string{
	"N": "%s nodes", "goroutines": "%s goroutines", "waiters": "%s clients", "clients": "%s clients",
	"hold": "%s hold", "each node down": "%s node downtime", "RTT": "%s RTT", "idle": "%s idle",
	"spinning": "%s busy goroutines", "job": "%s job", "three are": "three nodes %s",
	"locks": "%s locks", "TTL": "%s TTL", "timeout": "%s timeout",
}

// phrase describes a parameter, for example as "5 nodes".
func (s *Section) phrase(p Param) string {
	value := s.label(p.Value)
	format, ok := phrases[p.Name]
	switch {
	case !ok:
		return value
	case p.Name == "waiters" && strings.Contains(value, " in "):
		return strings.Replace(value, " in ", " waiters in ", 1)
	case value == "1":
		format = strings.TrimSuffix(format, "s")
	}
	return fmt.Sprintf(format, value)
}

// caseOf describes all parameters of a sample.
func (s *Section) caseOf(m *Sample) []string {
	var parts []string
	for _, p := range m.Case {
		parts = append(parts, s.phrase(p))
	}
	return parts
}

// describe returns a sample's case, value and expected value on one line.
func (s *Section) describe(m *Sample) string {
	parts := s.caseOf(m)
	if m.Subject != "" {
		parts = append(parts, m.Subject)
	}
	parts = append(parts, s.label(m.Quantity))
	return fmt.Sprintf("%s: %s: %s", s.Title, strings.Join(parts, ", "), m.cell(true))
}

// library returns the library of a client, whose name has the form "library, settings".
func library(client string) string {
	name, _, _ := strings.Cut(client, ",")
	return name
}
