package masters

import (
	"errors"
	"os"
	"sync/atomic"

	"github.com/quorumlock/redlock/internal/tools/userinput"
)

// files reads configuration files repeatedly. It remembers the text of pipes and devices, which can
// be read only once. It is safe for concurrent use after the field sealed is set.
type files struct {
	streams map[string]string // text by file name
	sealed  bool              // once set, no new pipe or device is opened, as that could block forever
}

func (f *files) read(name string) (string, error) {
	if text, ok := f.streams[name]; ok {
		return text, nil
	}
	if info, err := os.Stat(name); err != nil || info.Mode().IsRegular() {
		return userinput.ReadConfig(name)
	}
	if f.sealed {
		return "", errors.New("it is no longer a regular file")
	}
	text, err := userinput.ReadConfig(name)
	if err == nil {
		f.streams[name] = text
	}
	return text, err
}

// reloading returns a function that loads a value again on every call. While loading fails, as it
// may during a credential rotation, the function returns the last good value and logs one warning.
func reloading[T any](s *Settings, first T, load func() (T, error)) func() T {
	var last atomic.Pointer[T]
	var failing atomic.Bool
	last.Store(&first)
	return func() T {
		value, err := load()
		wasFailing := failing.Swap(err != nil)
		if err == nil {
			last.Store(&value)
			return value
		}
		if !wasFailing {
			s.logger().Warn("cannot reload a file, so its previous content is used", "err", err)
		}
		return *last.Load()
	}
}
