package masters

import (
	"fmt"
	"time"

	"github.com/urfave/cli/v3"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/cmd/redlock/internal/exit"
	"github.com/quorumlock/redlock/cmd/redlock/internal/input"
	"github.com/quorumlock/redlock/internal/tools/duration"
)

// RestartGuardFlag returns the -restart-guard flag. It is not part of [Settings.Flags], because
// "redlock unlock" acquires no lock and must work on restarted nodes.
func (s *Settings) RestartGuardFlag() cli.Flag {
	return input.Var(&s.RestartGuard, parseGuard, input.Spec{
		Name: "restart-guard", Env: "REDLOCK_RESTART_GUARD", Default: "off", Category: Category,
		Usage: "`duration` for which a restarted node does not vote; the longest TTL of any client",
	})
}

// LossGuardFlag returns the -loss-guard flag.
func (s *Settings) LossGuardFlag() cli.Flag {
	return input.Var(&s.LossGuard, parseGuard, input.Spec{
		Name: "loss-guard", Env: "REDLOCK_LOSS_GUARD", Default: "off", Category: Category,
		Usage: "`duration` by which a lock with a bare majority is delayed; the longest TTL of any client",
	})
}

func parseGuard(text string) (time.Duration, error) {
	d, err := duration.ParseOrOff(text)
	if d > redlock.MaxTTL {
		return 0, fmt.Errorf("is too long: want at most %v", duration.Format(redlock.MaxTTL))
	}
	return d, err
}

// ShortestGuard returns the flag and value of the guard that limits the TTL, or 0 if both are off.
func (s *Settings) ShortestGuard() (flag string, guard time.Duration) {
	if s.LossGuard > 0 && (s.RestartGuard == 0 || s.LossGuard < s.RestartGuard) {
		return "-loss-guard", s.LossGuard
	}
	return "-restart-guard", s.RestartGuard
}

// CheckTTL returns a usage error if a guard is on and does not cover ttl.
func (s *Settings) CheckTTL(ttl time.Duration) error {
	flag, guard := s.ShortestGuard()
	if guard == 0 || ttl <= guard {
		return nil
	}
	return exit.Errorf(exit.Usage, "-ttl %v is longer than %s %v: lower -ttl, or raise %[2]s on every client", duration.Format(ttl), flag, duration.Format(guard))
}
