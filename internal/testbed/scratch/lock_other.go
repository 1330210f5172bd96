//go:build !linux && !darwin

package scratch

import "os"

// hold only opens the folder. Without flock, abandoned folders cannot be detected on this system.
func hold(path string) (*os.File, error) { return os.Open(path) }

func abandoned(string) (*os.File, bool) { return nil, false }
