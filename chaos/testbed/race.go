package testbed

import "github.com/quorumlock/redlock/internal/race"

// Race reports whether the race detector is enabled. It makes simulations about ten times slower.
const Race = race.Enabled
