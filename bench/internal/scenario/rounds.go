package scenario

import (
	"context"
	"fmt"
	"slices"

	"github.com/quorumlock/redlock/bench/internal/contender"
)

// A trial identifies one measurement by its round and the index of its case, both starting at 0.
type trial struct{ round, index int }

// names returns a prefix for lock names that is unique within one call of inRounds.
func (t trial) names(prefix string) string { return fmt.Sprintf("%s%d-%d-", prefix, t.round, t.index) }

// inRounds measures every case once per round, in order, so that a change in the machine's speed
// affects all cases alike. It stops at the first error. Progress lines and the error show the given
// label before the name of the case.
func inRounds[C fmt.Stringer](e *Env, label string, cases []C, measure func(C, trial) error) error {
	for round := range e.Rounds {
		for i, c := range cases {
			e.Say("round %d of %d, %s%v", round+1, e.Rounds, label, c)
			if err := measure(c, trial{round, i}); err != nil {
				return fmt.Errorf("%s%v: %w", label, c, err)
			}
		}
	}
	return nil
}

// variantsInRounds is like inRounds, but measures all variants of a client before the next client.
func variantsInRounds[V any](ctx context.Context, e *Env, clients []contender.Contender, variants []V,
	measure func(context.Context, contender.Contender, V) error,
) error {
	return inRounds(e, "", clients, func(c contender.Contender, _ trial) error {
		for _, v := range variants {
			if err := measure(ctx, c, v); err != nil {
				return fmt.Errorf("%v: %w", v, err)
			}
		}
		return nil
	})
}

// without returns the clients for which skip is false.
func without(clients []contender.Contender, skip func(contender.Contender) bool) []contender.Contender {
	return slices.DeleteFunc(slices.Clone(clients), skip)
}
