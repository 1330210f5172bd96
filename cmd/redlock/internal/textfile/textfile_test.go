//go:build unix

package textfile

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func read(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(name)
	require.NoError(t, err)
	return string(text)
}

func TestWriteKeepsASymlinkAndReplacesItsTarget(t *testing.T) {
	folder := t.TempDir()
	file, link := filepath.Join(folder, "file"), filepath.Join(folder, "link")
	require.NoError(t, os.WriteFile(file, []byte("what was longer before"), 0o600))
	require.NoError(t, os.Symlink(file, link))
	require.NoError(t, Write(link, "new"))
	assert.Equal(t, "new", read(t, file))
	info, err := os.Lstat(link)
	require.NoError(t, err)
	assert.Equal(t, os.ModeSymlink, info.Mode().Type())
}

// Otherwise, running as root with -result /dev/null would replace /dev/null with a regular file.
func TestWriteDoesNotReplaceASpecialFile(t *testing.T) {
	pipe := filepath.Join(t.TempDir(), "pipe")
	require.NoError(t, syscall.Mkfifo(pipe, 0o600))
	said := make(chan string)
	go func() {
		text, err := os.ReadFile(pipe)
		said <- fmt.Sprint(string(text), err)
	}()
	require.NoError(t, Write(pipe, "text"))
	assert.Equal(t, "text<nil>", <-said)
	info, err := os.Lstat(pipe)
	require.NoError(t, err)
	assert.Equal(t, os.ModeNamedPipe, info.Mode().Type())
}

func TestConcurrentUpdatesAreAllKept(t *testing.T) {
	file := filepath.Join(t.TempDir(), "file")
	const updates = 50
	var all sync.WaitGroup
	for range updates {
		all.Go(func() {
			assert.NoError(t, Update(file, func(old string) (string, error) { return old + "x", nil }))
		})
	}
	all.Wait()
	assert.Equal(t, strings.Repeat("x", updates), read(t, file))
	assert.Error(t, Update(filepath.Join(file, "none"), nil))
}
