// Package universal tests redlock.NewFromUniversal with real servers and Sentinels, and has no API.
//
// The tests cannot join package redis, which checks that no goroutine of go-redis is left: in the
// oldest supported go-redis, a failover cluster client keeps its Sentinel subscription after Close.
package universal
