package embedded

import (
	"crypto/rand"
	"fmt"
	"strings"
	"time"
)

// A process is one run of a node, from its start until it goes down.
type process struct {
	runID    string
	started  time.Time // by the node's clock
	commands int       // the number of client commands executed, including calls inside scripts
}

func (n *Node) newProcess() process {
	return process{runID: rand.Text(), started: n.origin.Add(n.clock.Now())}
}

// isInfo reports whether command is INFO for the given section.
func isInfo(command []string, section string) bool {
	return len(command) == 2 && strings.EqualFold(command[0], "info") && strings.EqualFold(command[1], section)
}

// infoServerLocked returns the reply to INFO server. Like Redis, it computes the uptime from
// whole seconds. The version is the same as in miniredis's reply to HELLO.
func (n *Node) infoServerLocked() string {
	now := n.origin.Add(n.clock.Now())
	return fmt.Sprintf("# Server\r\nredis_version:8.4.0\r\nrun_id:%s\r\nserver_time_usec:%d\r\nuptime_in_seconds:%d\r\n",
		n.process.runID, now.UnixMicro(), now.Unix()-n.process.started.Unix())
}
