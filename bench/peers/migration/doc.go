// Package migration tests docs/migrating.md. It runs redsync, bsm/redislock and redlock
// together on real Redis servers, and has no API.
package migration
