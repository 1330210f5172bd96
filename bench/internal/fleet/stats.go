package fleet

import (
	"bufio"
	"fmt"
	"strconv"
	"strings"
)

// Stats holds the counters of one node.
type Stats struct {
	// Calls is the number of calls of each command. For a redis-server, it comes from INFO
	// commandstats and includes the calls inside scripts.
	Calls map[string]int64

	// BytesIn and BytesOut are the bytes that the node received and sent, excluding this package's
	// own traffic. They are zero for embedded nodes.
	BytesIn, BytesOut int64

	// Clients is the number of connections, excluding the connection that read the counters.
	Clients int64
}

// Locking returns the number of SET, EVAL and EVALSHA calls.
func (s Stats) Locking() int64 { return s.Calls["set"] + s.Scripts() }

// Scripts returns the number of EVAL and EVALSHA calls.
func (s Stats) Scripts() int64 { return s.Calls["evalsha"] + s.Calls["eval"] }

// Tracking returns the number of CLIENT TRACKING calls, provided that no client has connected.
func (s Stats) Tracking() int64 { return s.Calls[trackingCommand] + s.Unmonitored() }

// Unmonitored returns the number of calls that MONITOR omits. Redis 6 treats CLIENT as a single
// administrative command, so it neither counts its subcommands apart nor shows them.
func (s Stats) Unmonitored() int64 { return s.Calls["client"] }

// trackingCommand is the name of CLIENT TRACKING in Calls, and in a Recording.
const trackingCommand = "client|tracking"

// ownCommands are sent by the measurement itself.
var ownCommands = map[string]bool{"info": true, "config": true, "config|resetstat": true, "monitor": true, "echo": true}

// Total returns the sum of Calls, without the commands of the measurement itself.
func (s Stats) Total() (total int64) {
	for name, calls := range s.Calls {
		if !ownCommands[name] {
			total += calls
		}
	}
	return total
}

func parseInfo(info string) (Stats, error) {
	s := Stats{Calls: map[string]int64{}}
	numbers := map[string]*int64{
		"total_net_input_bytes":  &s.BytesIn,
		"total_net_output_bytes": &s.BytesOut,
		"connected_clients":      &s.Clients,
	}
	lines := bufio.NewScanner(strings.NewReader(info))
	for lines.Scan() {
		field, value, ok := strings.Cut(lines.Text(), ":")
		if !ok {
			continue // a section heading or a blank line
		}
		var err error
		if name, isCall := strings.CutPrefix(field, "cmdstat_"); isCall {
			s.Calls[name], err = parseCalls(value)
		} else if n := numbers[field]; n != nil {
			*n, err = strconv.ParseInt(value, 10, 64)
		}
		if err != nil {
			return s, fmt.Errorf("fleet: line of INFO %q: %w", lines.Text(), err)
		}
	}
	return s, lines.Err()
}

// parseCalls returns the call count in a commandstats value such as "calls=5,usec=120".
func parseCalls(value string) (int64, error) {
	for pair := range strings.SplitSeq(value, ",") {
		if n, ok := strings.CutPrefix(pair, "calls="); ok {
			return strconv.ParseInt(n, 10, 64)
		}
	}
	return 0, fmt.Errorf("no calls=")
}
