package redisnode

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/quorumlock/redlock/node"
)

// maxUptime caps a reported uptime, so that sums of durations cannot overflow.
const maxUptime = 100 * 365 * 24 * time.Hour

var errHiddenUptime = node.ConfigError(errors.New("the reply has no run_id or no uptime_in_seconds"))

// A process is the server process at the other end of a connection. A restart closes the
// connection, so one reading lasts for the life of the connection.
type process struct {
	runID   string        // "" if the node does not report uptimes
	started time.Duration // upper bound for the start time, on the sender's clock

	negativeUptime time.Duration // see node.Answer
}

// parseProcess interprets the result of INFO server. now is the time after the reply arrived.
func parseProcess(info string, err error, now time.Duration) (process, error) {
	fields := ParseInfo(info)
	runID := fields["run_id"]
	seconds, malformed := strconv.ParseInt(fields["uptime_in_seconds"], 10, 64)
	if err == nil && (runID == "" || malformed != nil) {
		err = errHiddenUptime
	}
	if err != nil {
		return process{}, fmt.Errorf("the restart guard needs INFO server: %w", WithoutArguments(err))
	}

	// Redis subtracts two wall times in whole seconds. The process may have started at the very
	// end of its first second, so that second does not count. Redis 6.2 and later also report
	// the elapsed part of the current second, which does count.
	const maxSeconds = int64(maxUptime / time.Second)
	reported := time.Duration(min(max(seconds, -maxSeconds), maxSeconds)) * time.Second
	uptime := reported - time.Second
	if micros, err := strconv.ParseUint(fields["server_time_usec"], 10, 64); err == nil {
		uptime += time.Duration(micros%1e6) * time.Microsecond
	}
	return process{runID: strings.Clone(runID), started: now - max(uptime, 0), negativeUptime: min(reported, 0)}, nil
}

// ParseInfo returns the fields of a reply to INFO.
func ParseInfo(text string) map[string]string {
	fields := map[string]string{}
	for _, line := range strings.Split(text, "\n") {
		if name, value, ok := strings.Cut(strings.TrimSuffix(line, "\r"), ":"); ok {
			fields[name] = value
		}
	}
	return fields
}

// uptime returns a lower bound for the uptime of c's server, or 0 if uptimes are not reported.
func (c *conn) uptime() time.Duration {
	if c.process.runID == "" {
		return 0
	}
	return c.sender.clock.Now() - c.process.started
}
