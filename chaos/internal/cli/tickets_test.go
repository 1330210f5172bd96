package cli

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/plan"
	"github.com/quorumlock/redlock/chaos/testbed"
)

func TestTransfersAndLockSetsPassRandomSchedules(t *testing.T) {
	t.Parallel()
	count := "60"
	if testing.Short() || testbed.Race {
		count = "6"
	}
	for _, name := range []string{plan.TicketsSetsName, plan.TicketsSetsRestartsName} {
		for _, nodes := range []string{"3", "5"} {
			status, out := chaos(t, "-backend", "sim", "-nodes", nodes, "-plan", name, "-schedules", count)
			require.Equal(t, exitPass, status, out)
			require.Regexp(t, `(?s)transfers [1-9]\d*\nduplicated tickets [1-9].*lock sets [1-9]\d*\nwaits holding part of a set [1-9]`, out)
		}
	}
}
