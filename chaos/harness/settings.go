package harness

import (
	"cmp"
	"time"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/internal/lock/lease"
	"github.com/quorumlock/redlock/internal/redis/redisnode"
)

// RedlockOptions are the options of the same names for [Redlock]. [Command] passes them in the
// environment variables that the redlock command reads. Other drivers ignore them.
type RedlockOptions struct {
	NodeTimeout  time.Duration `json:"node_timeout"`
	RetryFor     time.Duration `json:"retry_for"` // a negative duration turns the retries off
	Fencing      bool          `json:"fencing"`
	RestartGuard time.Duration `json:"restart_guard"`
	LossGuard    time.Duration `json:"loss_guard"`
}

// override returns o with the options that are set in s.
func (s *RedlockOptions) override(o redlock.Options) redlock.Options {
	o.NodeTimeout = cmp.Or(s.NodeTimeout, o.NodeTimeout)
	o.RetryFor = cmp.Or(s.RetryFor, o.RetryFor)
	o.Fencing = s.Fencing || o.Fencing
	o.RestartGuard = cmp.Or(s.RestartGuard, o.RestartGuard)
	o.LossGuard = cmp.Or(s.LossGuard, o.LossGuard)
	return o
}

// environment returns the options as variables for the redlock command.
func (s *RedlockOptions) environment() (env []string) {
	add := func(isSet bool, variable string) {
		if isSet {
			env = append(env, variable)
		}
	}
	add(s.NodeTimeout != 0, "REDLOCK_NODE_TIMEOUT="+s.NodeTimeout.String())
	add(s.RetryFor != 0, "REDLOCK_RETRY_FOR="+max(s.RetryFor, 0).String()) // the command's 0 means no retries
	add(s.RestartGuard != 0, "REDLOCK_RESTART_GUARD="+s.RestartGuard.String())
	add(s.LossGuard != 0, "REDLOCK_LOSS_GUARD="+s.LossGuard.String())
	add(s.Fencing, "REDLOCK_FENCING=true")
	return env
}

// settings holds the options of the lock under test, as far as the harness knows them. A field is zero
// if its value is unknown.
type settings struct {
	RedlockOptions
	connectTimeout time.Duration
	drift          *redlock.Drift
}

// settingsOf returns the settings of a client of package redlock, with its defaults.
func settingsOf(o *redlock.Options, nodes int) settings {
	timeout := lease.NewTimeout(o.NodeTimeout, o.RetryFor, nodes)
	return settings{
		NodeTimeout: timeout.Reply, RetryFor: timeout.RetryFor,
		Fencing: o.Fencing, RestartGuard: o.RestartGuard, LossGuard: o.LossGuard, drift: o.Drift,
		connectTimeout: cmp.Or(o.ConnectTimeout, max(redisnode.DefaultConnectTimeout, o.NodeTimeout)),
	}
}

// record copies the settings to a history's header.
func (s *settings) record(h *history.Header) {
	h.Timeout, h.Connect, h.RetryFor = s.NodeTimeout, s.connectTimeout, max(s.RetryFor, 0)
	h.Fencing, h.RestartGuard, h.LossGuard = s.Fencing, s.RestartGuard, s.LossGuard
	if s.drift != nil {
		h.Drift = s.drift.Factor
	}
}

// warmUp returns how long a new node does not vote. It adds a second, because Redis reports its uptime
// in whole seconds.
func (s *settings) warmUp() time.Duration {
	if s.RestartGuard == 0 {
		return 0
	}
	drift, _ := cmp.Or(s.drift, new(redlock.DefaultDrift())).For(s.RestartGuard) // the client has validated both
	return s.RestartGuard + drift + time.Second
}
