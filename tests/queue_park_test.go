package tests

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/node"
)

// The client queues without an attempt after its release, so only the parked poll can show the holder.
func TestACustomNodeNamesTheHolderOnlyIfItParksWithTheValue(t *testing.T) {
	for name, test := range map[string]struct {
		park       func(r *node.Request, value string)
		wantHolder string
	}{
		"Park": {
			park: func(r *node.Request, _ string) { r.Park() },
		},
		"ParkWith": {
			park:       func(r *node.Request, value string) { r.ParkWith(node.Answer{Vote: node.VoteQueued, Value: value}) },
			wantHolder: "next",
		},
	} {
		t.Run(name, func(t *testing.T) {
			withFixture(t, 1, nil, func(t *testing.T, c *fixture) {
				client := c.interceptedClient(nil, func(i int, conn node.Node, r *node.Request) {
					if r.Op != node.OpQueue {
						conn.Send(r)
					} else if r.Begin() {
						value, _, _ := c.nodes[i].Get(r.Key)
						test.park(r, value)
					}
				})
				lock := mustAcquire(t, client, time.Hour)
				waitInLine(t, c.contender("next"))
				require.NoError(t, lock.Release(t.Context()))
				time.Sleep(instant)

				requireHeldBy(t, test.wantHolder, waitForLock(t.Context(), client, redlock.WaitAtMost(100*time.Millisecond)))
			})
		})
	}
}
