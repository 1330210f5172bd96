//go:build !linux

package clientprocess

import (
	"errors"
	"time"
)

// A clockOrigin is a reading of a clock that all processes share. Only Linux is supported.
type clockOrigin int64

func originOf(func() time.Duration) (clockOrigin, error) { return 0, errors.ErrUnsupported }

func clockSince(clockOrigin) (func() time.Duration, error) { return nil, errors.ErrUnsupported }
