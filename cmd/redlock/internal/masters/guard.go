package masters

import (
	"fmt"
	"time"

	"github.com/urfave/cli/v3"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/cmd/redlock/internal/exit"
	"github.com/quorumlock/redlock/cmd/redlock/internal/input"
)

// GuardFlag returns the -restart-guard flag. It is not part of [Settings.Flags], because unlock
// acquires no lock and must work on restarted nodes.
func (s *Settings) GuardFlag() cli.Flag {
	return input.Var(&s.RestartGuard, parseGuard, input.Spec{
		Name: "restart-guard", Env: "REDLOCK_RESTART_GUARD", Default: "off", Category: Category,
		Usage: "`duration` for which a restarted node does not vote; the longest TTL of any client",
	})
}

func parseGuard(text string) (time.Duration, error) {
	if text == "off" {
		return 0, nil
	}
	d, err := input.ParseDuration(text)
	if d > redlock.MaxTTL {
		return 0, fmt.Errorf("is too long: want at most %v", redlock.MaxTTL)
	}
	return d, err
}

// CheckTTL returns a usage error if the restart guard is on and does not cover ttl.
func (s *Settings) CheckTTL(ttl time.Duration) error {
	if s.RestartGuard == 0 || ttl <= s.RestartGuard {
		return nil
	}
	return exit.Errorf(exit.Usage, "-ttl %v is longer than -restart-guard %v: lower -ttl, or raise -restart-guard on every client", ttl, s.RestartGuard)
}

// GuardWindow returns the uptime that a node needs before it votes: the guard plus its drift.
func GuardWindow(guard time.Duration) time.Duration {
	drift, _ := redlock.DefaultDrift().For(guard) // fails only for a negative duration
	return guard + drift
}
