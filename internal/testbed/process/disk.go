package process

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"
)

// snapshot returns the path of the server's RDB file.
func (s *Server) snapshot() string { return filepath.Join(s.dir, "dump.rdb") }

// Fill simulates a full disk by making RDB snapshots fail, and waits until the server rejects
// writes with MISCONF. To simulate a failed write to the append-only file, use [Server.Kill],
// because a server with "appendfsync always" exits in that case.
func (s *Server) Fill() error {
	// The server cannot rename its snapshot over a directory, so saving fails.
	if err := os.MkdirAll(s.snapshot(), 0o700); err != nil {
		return fmt.Errorf("process: fill: %w", err)
	}
	if _, err := s.Do("CONFIG", "SET", "save", "3600 1"); err != nil {
		return err
	}
	if full, err := s.Full(); full || err != nil { // still failing since an earlier Fill
		return err
	}
	if _, err := s.Do("BGSAVE"); err != nil {
		return err
	}
	for deadline := time.Now().Add(killTimeout); time.Now().Before(deadline); time.Sleep(pollEvery) {
		if full, err := s.Full(); full || err != nil {
			return err
		}
	}
	return fmt.Errorf("process: %s: its snapshot did not fail within %v", s, killTimeout)
}

// Free undoes [Server.Fill].
func (s *Server) Free() error {
	if _, err := s.Do("CONFIG", "SET", "save", ""); err != nil {
		return err
	}
	return os.Remove(s.snapshot())
}

// Full reports whether the server refuses to change keys because it cannot write to its disk.
func (s *Server) Full() (bool, error) {
	_, err := s.Do("PING") // PING also fails with MISCONF
	var failure ReplyError
	if errors.As(err, &failure) && failure.Code() == "MISCONF" {
		return true, nil
	}
	return false, err
}
