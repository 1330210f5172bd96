// Package textfile writes the result and metrics files that other programs read.
package textfile

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/quorumlock/redlock/cmd/redlock/internal/input"
)

// maxSize limits a file that Update reads. It holds the metrics of about 50,000 lock names.
const maxSize = 32 << 20

var escaper = strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`, "\r", "\uFFFD")

// Label escapes the value of a metric's label.
func Label(value string) string { return escaper.Replace(strings.ToValidUTF8(value, "\uFFFD")) }

// Write atomically replaces the named file with a world-readable file that has the given content.
// If name is a stream, such as /dev/stderr or a pipe, Write appends to it instead.
func Write(name, content string) error {
	if own := ownOutput(name); own != nil { // a second descriptor would have its own offset
		_, err := own.WriteString(content)
		return err
	}
	if isStream(name) {
		f, err := os.OpenFile(name, os.O_WRONLY|os.O_APPEND, 0)
		if err != nil {
			return err
		}
		_, err = f.WriteString(content)
		return errors.Join(err, f.Close())
	}
	if target, err := filepath.EvalSymlinks(name); err == nil {
		name = target
	}
	f, err := os.CreateTemp(filepath.Dir(name), filepath.Base(name)+".*")
	if err != nil {
		return err
	}
	defer os.Remove(f.Name()) // does nothing after a successful rename
	_, err = f.WriteString(content)
	err = errors.Join(err, f.Chmod(0o644), f.Close())
	if err != nil {
		return err
	}
	return os.Rename(f.Name(), name)
}

// isStream reports whether name exists but must not be replaced, because it is a device, a pipe, or
// this process's standard output or standard error.
func isStream(name string) bool {
	info, err := os.Stat(name)
	return err == nil && !info.Mode().IsRegular() || ownOutput(name) != nil
}

// ownOutput returns standard output or standard error if name is that file, and otherwise nil.
func ownOutput(name string) *os.File {
	info, err := os.Stat(name)
	if err != nil {
		return nil
	}
	for _, own := range []*os.File{os.Stdout, os.Stderr} {
		if to, err := own.Stat(); err == nil && os.SameFile(info, to) {
			return own
		}
	}
	return nil
}

// Update replaces a file's content with the result of the change function, which gets "" for a
// missing file. It locks the directory, so concurrent updates in that directory run one at a time.
// It fails on systems other than Unix.
func Update(name string, change func(old string) (string, error)) error {
	folder, err := os.Open(filepath.Dir(name))
	if err != nil {
		return err
	}
	defer folder.Close() // also releases the lock
	if err := lock(folder); err != nil {
		return err
	}
	old := ""
	if !isStream(name) {
		if old, err = input.ReadFile(name, maxSize); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	text, err := change(old)
	if err != nil {
		return err
	}
	return Write(name, text)
}
