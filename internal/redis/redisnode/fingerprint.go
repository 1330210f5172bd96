package redisnode

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"github.com/redis/go-redis/v9"
)

// Location returns the address in opt, followed by the database number unless that is 0.
func Location(opt *redis.Options) string { return withDatabase(opt.Addr, opt.DB) }

// Location is like the function [Location], but Settings.Name replaces the address.
func (n *Node) Location() string {
	return withDatabase(cmp.Or(n.sender.settings.Name, n.sender.options.Addr), n.sender.options.DB)
}

func withDatabase(name string, db int) string {
	if db == 0 {
		return name
	}
	return fmt.Sprintf("%s/%d", name, db)
}

// Fingerprint returns a digest of a key prefix and of the nodes' locations, in any order. Hosts
// that run different versions compare it, so the digest must never change.
func Fingerprint(prefix string, locations []string) string {
	parts := append([]string{prefix}, locations...)
	slices.Sort(parts[1:])
	return fmt.Sprintf("%x", sha256.Sum256([]byte(strings.Join(parts, "\x00"))))[:12]
}
