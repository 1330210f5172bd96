package command

import (
	"errors"
	"flag"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/quorumlock/redlock/bench/internal/fleet"
	"github.com/quorumlock/redlock/bench/internal/report"
	"github.com/quorumlock/redlock/bench/internal/scenario"
	"github.com/quorumlock/redlock/bench/internal/workload"
)

func hasWorkload(scenarios []scenario.Scenario) bool {
	return slices.Contains(names(scenarios), scenario.Workload.Name)
}

// completeWorkload checks that the workload's own flags are consistent with the rest of the command
// line, and sets the kind of nodes that the workload needs.
func (s *settings) completeWorkload(all, own *flag.FlagSet) (err error) {
	alone, nodesGiven := len(s.scenarios) == 1 && hasWorkload(s.scenarios), false
	all.Visit(func(f *flag.Flag) {
		nodesGiven = nodesGiven || f.Name == "nodes"
		if own.Lookup(f.Name) != nil && !alone {
			err = fmt.Errorf("-%s applies only to the workload scenario; use it with -only workload", f.Name)
		} else if unused := checkApplies(f.Name, s.workload.Workload); unused != nil {
			err = unused
		}
	})
	if err != nil {
		return err
	}
	if err := s.workload.Complete(); err != nil {
		return err
	}
	switch c := s.workload; {
	case !alone:
	case c.Servers != nil && nodesGiven:
		return errors.New("-nodes starts local nodes, but -urls selects your servers; remove one of them")
	case c.Servers != nil:
		s.nodes = report.UserServers
	case c.RealTime && s.nodes != fleet.Process:
		return errors.New("-realtime cannot use embedded nodes; install redis-server and omit -nodes, or remove -realtime")
	case !c.RealTime && nodesGiven && s.nodes == fleet.Process:
		return errors.New("-nodes process cannot run in simulated time; add -realtime, or remove -nodes")
	case !c.RealTime:
		s.nodes = fleet.Embedded
	}
	return nil
}

// checkApplies returns an error if the named flag would have no effect on w.
func checkApplies(name string, w workload.Spec) error {
	contended := w.Contended > 0 || w.Tick > 0
	switch {
	case name == "hosts" && w.Hosts > 1 && !contended && w.Ping == 0:
		return errors.New("-hosts applies only to contended jobs, -tick and -ping; add a share such as -contended 100%")
	case name == "contenders" && !contended:
		return errors.New("-contenders applies only to contended jobs; add a share such as -contended 100%")
	case name == "contended" && w.Tick > 0 && w.Contended < 1:
		return errors.New("with -tick, every host tries to run every job; remove -contended")
	}
	return nil
}

// urlsFlag matches -urls with addresses, which need not have a scheme.
var urlsFlag = regexp.MustCompile(`^--?urls=[^=]*:`)

// commandLine returns the command for the report, with a placeholder for each list of URLs.
// It quotes arguments that contain spaces, so that the command can be pasted into a shell.
func commandLine(use string, args []string) string {
	words := append([]string{use}, args...)
	for i, word := range words {
		before, _, isURL := strings.Cut(word, "://")
		isList := urlsFlag.MatchString(word) || i > 0 && urlsFlag.MatchString(words[i-1]+"="+word)
		if isURL || isList {
			words[i] = before[:strings.Index(before, "=")+1] + "URLS"
		} else if i > 0 && strings.Contains(word, " ") {
			words[i] = "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
		}
	}
	return strings.Join(words, " ")
}
