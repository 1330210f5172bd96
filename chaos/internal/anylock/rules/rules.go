// Package rules names the rules of Redlock, and derives a result for each rule from the runs of the
// conformance scenarios.
//
// A failed check does not always identify a rule. For example, a lock that is never granted again
// may need too many nodes, skip its rollback, or set no TTL. A rule therefore fails only if a run has
// evidence against that rule, or if the other rules that could explain the failure have passed. A rule
// passes only if its scenarios could have failed it.
package rules

import (
	"slices"
	"strings"

	"github.com/quorumlock/redlock/chaos/internal/engine/check"
)

// A Rule is a requirement of the Redlock algorithm.
type Rule string

// The rules.
const (
	Majority  Rule = "A majority of all nodes decides"
	Minority  Rule = "A minority can fail or hang"
	Validity  Rule = "Validity is TTL - elapsed - drift"
	Rollback  Rule = "A failed attempt is released everywhere"
	Ownership Rule = "Only a holder releases or extends"
	Expiry    Rule = "A crashed holder's lock expires"
)

// A Breach is evidence that a lock breaks a rule. Rule is empty if the evidence identifies no rule.
type Breach struct {
	Rule     Rule
	Evidence string // one or more sentences
}

// Outcome returns the breach as the failed check that a run reports.
func (b Breach) Outcome() check.Outcome {
	return check.Outcome{Name: b.Rule.CheckName(), Status: check.Failed, Detail: strings.TrimSuffix(b.Evidence, ".")}
}

// CheckName returns the rule's name among the checks of a run, and among JUnit test cases.
func (r Rule) CheckName() string { return "rule: " + string(r) }

// A test says how the conformance scenarios test a rule.
type test struct {
	rule      Rule
	scenarios []string

	// optional names one of the scenarios that some backends cannot run, or is empty. The rule can pass
	// even if that scenario is skipped.
	optional string

	// check names the check of the harness that must pass in each scenario that has it, or is empty. Every
	// test also requires that no holds overlap before the scenario's end.
	check string

	// rivals lists all other rules whose breach can fail the check. If it is empty, the check has
	// causes that no rule covers, and only evidence can fail the rule.
	rivals []Rule

	needsAllNodes  bool   // the scenarios test nothing if the lock ignores some nodes
	needsExpiry    bool   // the lock must also expire in the expiry check
	needsExtension bool   // only a part of the rule is tested if the lock never extends
	passed         string // what a pass shows
}

var tests = []test{
	{
		rule: Majority, scenarios: []string{"split-brain", "holder-cut-off", "restarted-client"},
		optional: "restarted-client", needsAllNodes: true,
		passed: "no overlap while a client or a holder reached only two of five nodes",
	},
	{
		rule: Minority, scenarios: []string{"two-down", "minority-down"}, check: "availability",
		rivals: []Rule{Rollback, Expiry}, needsAllNodes: true,
		passed: "granted while two of five nodes were down, and while each of three hung or was down",
	},
	{
		rule: Validity, scenarios: []string{"slow-replies", "fractional-ttl"}, check: "validity",
		passed: "no claim was too long, with delayed replies, clocks that run 1% fast and a fractional TTL",
	},
	{
		rule: Rollback, scenarios: []string{"lost-replies"}, check: "recovery",
		passed: "attempts whose replies were lost did not block the lock",
	},
	{
		rule: Ownership, scenarios: []string{"crashed-holder", "late-requests"}, check: "expiry", needsExtension: true,
		passed: "late calls and late requests did not affect the next holder",
	},
	{
		rule: Expiry, scenarios: []string{"crashed-holder"}, check: "recovery", rivals: []Rule{Rollback}, needsExpiry: true,
		passed: "the lock was granted again after its holder had crashed",
	},
}

// Scenarios returns the conformance scenarios that test the rule.
func (r Rule) Scenarios() []string {
	return tests[slices.IndexFunc(tests, func(t test) bool { return t.rule == r })].scenarios
}
