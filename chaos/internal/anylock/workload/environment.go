package workload

import (
	"fmt"
	"net/url"
	"strings"

	"github.com/quorumlock/redlock/chaos/driver"
)

// Environment returns the variables that point a program at a client's nodes.
func Environment(nodes []driver.Node) []string {
	urls := make([]string, len(nodes))
	for i, n := range nodes {
		credentials := ""
		if n.Username != "" || n.Password != "" {
			credentials = UserInfo(n.Username, n.Password) + "@"
		}
		urls[i] = fmt.Sprintf("redis://%s%s/%d", credentials, n.Addr, n.DB)
	}

	// Clear inherited variables, which could point the program at other servers or be mistaken
	// for its fencing token.
	return []string{"REDLOCK_NODES=" + strings.Join(urls, ","), "REDLOCK_NODES_FILE=", "REDLOCK_CHAOS_URLS=", "REDLOCK_CA=", "REDLOCK_FENCE="}
}

// UserInfo returns credentials as they appear in a comma-separated list of URLs.
func UserInfo(username, password string) string {
	return strings.ReplaceAll(url.UserPassword(username, password).String(), ",", "%2C")
}
