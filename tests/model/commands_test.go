package model

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/redlocktest"
)

// This file formats the nodes' commands for the log of a failed seed.

// commandLines returns a line for each command that reached a node no later than until.
func (l *modelLog) commandLines(nodes []*redlocktest.Node, until time.Duration) (lines []modelLine) {
	for _, n := range nodes {
		for _, r := range n.Commands() {
			if at := r.Arrived.Sub(l.start); at <= until {
				text := fmt.Sprintf("    %v: %s: %s", n, modelFormatCommand(&r.Command), l.formatResult(&r))
				lines = append(lines, modelLine{at: at, text: text})
			}
		}
	}
	return lines
}

func modelFormatCommand(c *node.Command) string {
	text := fmt.Sprintf("%v %q", c.Op, c.Key)
	if c.Value != "" {
		text += " " + modelShortValue(c.Value)
	}
	if c.Old != "" {
		text += ", old " + modelShortValue(c.Old)
	}
	if c.TTL > 0 {
		text += fmt.Sprint(", TTL ", c.TTL)
	}
	return text
}

// formatResult describes the node's answer, which may not have reached the client.
func (l *modelLog) formatResult(r *redlocktest.Record) string {
	if r.Done.IsZero() {
		return "not executed"
	}

	text := r.Answer.Vote.String()
	if r.Answer.Value != "" {
		text += " " + modelShortValue(r.Answer.Value)
	}
	if r.Answer.Fence > 0 {
		text += fmt.Sprint(", fence ", r.Answer.Fence)
	}
	if r.Answer.Passed {
		text += ", passed to a waiter"
	}
	if r.Answer.Err != nil {
		text += fmt.Sprintf(" (%v)", r.Answer.Err)
	}
	if r.Done.After(r.Arrived) {
		text += fmt.Sprint(" at ", r.Done.Sub(l.start))
	}
	return text
}

// modelShortValue shortens the token of a value as the operations do.
func modelShortValue(value string) string {
	token, owner, _ := strings.Cut(value, "/")
	return fmt.Sprintf("%.8s/%s", token, owner)
}

func TestTheLogOfAFailureMergesTheCommandsWithTheOperations(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newModelWorld(modelScenario{nodes: 2})
		send := func(i int, op node.Op) {
			time.Sleep(time.Millisecond)
			command := &node.Command{Op: op, Key: "a", Value: strings.Repeat("1", 40) + "/owner", TTL: time.Second}
			w.nodes[i].Send(node.NewRequest(command, time.Second, func(node.Answer) {}))
		}

		w.nodes[1].Hang()
		send(1, node.OpAcquire)
		w.log.printf("an operation")
		send(0, node.OpExtend)
		w.nodes[1].Resume()
		w.log.failf("example", "a violation")
		send(0, node.OpRelease)

		assert.Equal(t, []string{
			`         1ms      node-2: acquire "a" 11111111/owner, TTL 1s: yes at 2ms`,
			`         1ms  an operation`,
			`         2ms      node-1: extend "a" 11111111/owner, TTL 1s: absent`,
		}, strings.Split(w.log.history(w.nodes), "\n"))
	})
}
