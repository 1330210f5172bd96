package scenario

import (
	"context"
	"errors"
	"fmt"
	"io"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/quorumlock/redlock/bench/internal/contender"
	"github.com/quorumlock/redlock/bench/internal/fleet"
)

var twoClients = []contender.Contender{{Name: "a"}, {Name: "b"}}

func TestClientsAlternateWithinEachRoundAndGetTheirOwnLockNames(t *testing.T) {
	var order []string
	err := inRounds(NewEnv(fleet.Embedded, true, 2, io.Discard), "", twoClients, func(c contender.Contender, at trial) error {
		order = append(order, at.names(c.Name))
		return nil
	})
	assert.NoError(t, err)
	assert.Equal(t, []string{"a0-0-", "b0-1-", "a1-0-", "b1-1-"}, order)
}

func TestRoundsStopAtTheFirstErrorAndNameItsClientAndVariant(t *testing.T) {
	var order []string
	broken := errors.New("broken")
	e := NewEnv(fleet.Embedded, true, 2, io.Discard)
	err := variantsInRounds(t.Context(), e, twoClients, []string{healthy, hung}, func(_ context.Context, c contender.Contender, fault string) error {
		order = append(order, fmt.Sprint(c, " ", fault))
		if c.Name == "b" {
			return broken
		}
		return nil
	})
	assert.ErrorIs(t, err, broken)
	assert.EqualError(t, err, "b: healthy: broken")
	assert.Equal(t, []string{"a healthy", "a one hung", "b healthy"}, order)
}
