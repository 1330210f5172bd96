package process

import (
	"errors"
	"fmt"
	"time"
)

// Special results of [Server.PTTL].
const (
	NoExpiry time.Duration = -1 // the key never expires
	NoKey    time.Duration = -2 // there is no such key
)

// Do sends one command to the server over a new connection; see the function [Do].
func (s *Server) Do(args ...string) (any, error) { return Do(s.Addr(), args...) }

// Get returns the string value of key in database 0, and whether the key exists.
func (s *Server) Get(key string) (string, bool, error) {
	reply, err := s.Do("GET", key)
	value, ok := reply.(string)
	return value, ok, err
}

// lookScript reads a value and its TTL atomically, because a key may change between two commands.
const lookScript = `local value = redis.call('GET', KEYS[1])
return value and {value, redis.call('PTTL', KEYS[1])}`

// Look returns the string value of key in database 0 of the server at addr, its remaining TTL or
// [NoExpiry], and whether the key exists.
func Look(addr, key string) (value string, ttl time.Duration, ok bool, err error) {
	reply, err := Do(addr, "EVAL", lookScript, "1", key)
	if err != nil || reply == nil {
		return "", 0, false, err
	}
	if found, _ := reply.([]any); len(found) == 2 {
		value, isString := found[0].(string)
		if ms, isInteger := found[1].(int64); isString && isInteger {
			return value, durationFromPTTL(ms), true, nil
		}
	}
	return "", 0, false, fmt.Errorf("process: %s answered with %v, want a value and its TTL", addr, reply)
}

// Dbsize returns the number of keys in database 0, including expired keys that the server has not
// yet removed.
func (s *Server) Dbsize() (int, error) {
	n, err := s.integer("DBSIZE")
	return int(n), err
}

// PTTL returns the remaining TTL of key in database 0, or [NoExpiry] or [NoKey].
func (s *Server) PTTL(key string) (time.Duration, error) {
	ms, err := s.integer("PTTL", key)
	return durationFromPTTL(ms), err
}

// durationFromPTTL converts a PTTL reply to a duration, NoExpiry or NoKey.
func durationFromPTTL(ms int64) time.Duration {
	if ms < 0 {
		return time.Duration(ms)
	}
	return time.Duration(ms) * time.Millisecond
}

func (s *Server) integer(args ...string) (int64, error) {
	reply, err := s.Do(args...)
	if err != nil {
		return 0, err
	}
	n, ok := reply.(int64)
	if !ok {
		return 0, fmt.Errorf("process: %q answered with %T %v, want an integer", args, reply, reply)
	}
	return n, nil
}

// ping returns nil if the server at addr is ready. A NOAUTH error counts as ready, because
// Config.Args may have set a password.
func ping(addr string) error {
	_, err := Do(addr, "PING") // fails while the server is loading data
	var failure ReplyError
	if errors.As(err, &failure) && failure.Code() == "NOAUTH" {
		return nil
	}
	return err
}
