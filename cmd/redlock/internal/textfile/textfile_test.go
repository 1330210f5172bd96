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
	"testing/synctest"
	"time"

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
	synctest.Test(t, func(t *testing.T) {
		file := filepath.Join(t.TempDir(), "file")
		const updates = 50
		var all sync.WaitGroup
		for range updates {
			all.Go(func() { assert.NoError(t, Update(t.Context(), file, addSample)) })
		}
		all.Wait()
		assert.Equal(t, strings.Repeat(ownSample, updates), read(t, file))
		assert.Error(t, Update(t.Context(), filepath.Join(file, "none"), nil))
	})
}

const ownSample = "redlock_run_extensions{lock=\"a\"} 1\n"

func addSample(old string) (string, error) { return old + ownSample, nil }

func fileWith(t *testing.T, content string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "file")
	require.NoError(t, os.WriteFile(file, []byte(content), 0o600))
	return file
}

func TestUpdateRefusesAFileWithOtherContent(t *testing.T) {
	for content, line := range map[string]string{
		"backup_size_bytes 1024\n":                  "line 1 ",
		"# TYPE backup_size_bytes gauge\n":          "line 1 ",
		"# a note\n" + ownSample:                    "line 1 ",
		"{\n\t\"v\": 1\n}\n":                        "line 1 ",
		ownSample + "\n" + "backup_size_bytes 1024": "line 3 ",
	} {
		file := fileWith(t, content)

		assert.ErrorContains(t, Update(t.Context(), file, addSample), line+"is not a metric of redlock", content)
		assert.Equal(t, content, read(t, file))
	}
}

func TestUpdateKeepsTheMetricsOfOtherCommands(t *testing.T) {
	const (
		ofUnlock = "# TYPE redlock_forced_unlocks_total counter\nredlock_forced_unlocks_total 2\n"
		ofStatus = "# HELP redlock_job_healthy Text.\nredlock_job_healthy{lock=\"a\",prefix=\"\"} 1\n"
	)
	file := fileWith(t, ofUnlock+"\n"+ofStatus)

	require.NoError(t, Update(t.Context(), file, func(string) (string, error) { return ownSample, nil }))
	assert.Equal(t, ownSample+ofUnlock+ofStatus, read(t, file))
}

func TestUpdateRefusesADamagedFile(t *testing.T) {
	file := fileWith(t, "\x00\x00\x00\x00")

	assert.ErrorContains(t, Update(t.Context(), file, addSample), "NUL")
}

func TestUpdateGivesUpIfTheFolderStaysLocked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		file := fileWith(t, ownSample)
		folder, err := os.Open(filepath.Dir(file))
		require.NoError(t, err)
		defer folder.Close()
		require.NoError(t, syscall.Flock(int(folder.Fd()), syscall.LOCK_SH))

		began := time.Now()
		assert.ErrorContains(t, Update(t.Context(), file, addSample), "another process has locked the folder")
		assert.Equal(t, 10*time.Second, time.Since(began))
		assert.Equal(t, ownSample, read(t, file))
	})
}
