package mutants

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// An edit replaces text that occurs exactly once in a file.
type edit struct{ file, old, new string }

// An overlay has the text that a build uses in place of some files, by absolute path.
type overlay map[string]string

// apply makes the edits in order. Their files are relative to root, and do not change on disk.
func apply(root string, edits []edit) (overlay, error) {
	files := overlay{}
	for _, e := range edits {
		path, err := filepath.Abs(filepath.Join(root, e.file))
		if err != nil {
			return nil, err
		}

		text, isEdited := files[path]
		if !isEdited {
			data, err := os.ReadFile(path)
			if err != nil {
				return nil, err
			}
			text = string(data)
		}

		if count := strings.Count(text, e.old); count != 1 {
			return nil, fmt.Errorf("%s has %d occurrences of %q, want 1", e.file, count, e.old)
		}
		files[path] = strings.Replace(text, e.old, e.new, 1)
	}
	return files, nil
}

// write stores the overlay in dir, and returns the file for the flag -overlay.
func (files overlay) write(t *testing.T, dir string) string {
	t.Helper()
	replacements := map[string]string{}
	for path, text := range files {
		stored := filepath.Join(dir, fmt.Sprint(len(replacements), "_", filepath.Base(path)))
		require.NoError(t, os.WriteFile(stored, []byte(text), 0o600))
		replacements[path] = stored
	}

	data, err := json.Marshal(struct{ Replace map[string]string }{replacements})
	require.NoError(t, err)
	index := filepath.Join(dir, "overlay.json")
	require.NoError(t, os.WriteFile(index, data, 0o600))
	return index
}

// buildTests builds the tests of the package in pkg, which is relative to the library, and returns the
// program, which is below out. A build error fails t.
func buildTests(t *testing.T, out, pkg string, files overlay, flags ...string) (program string) {
	t.Helper()
	dir, err := os.MkdirTemp(out, "build")
	require.NoError(t, err)
	program = filepath.Join(dir, "tests.exe") // Windows needs the extension

	cmd := exec.CommandContext(t.Context(), "go", "test", "-c", "-o", program, "-overlay", files.write(t, dir), "-vet=off", "-ldflags=-s -w")
	cmd.Args = append(cmd.Args, flags...)
	cmd.Dir = filepath.Join(library, pkg)
	output, err := cmd.CombinedOutput()
	require.NoError(t, err, "the tests of %s do not build:\n%s", pkg, output)
	return program
}

func TestAnEditMustFitExactlyOnce(t *testing.T) {
	root := t.TempDir()
	path := filepath.Join(root, "text")
	require.NoError(t, os.WriteFile(path, []byte("one two two"), 0o600))

	files, err := apply(root, []edit{{"text", "one", "1"}, {"text", "1 two", "1 2"}})
	require.NoError(t, err)
	require.Equal(t, overlay{path: "1 2 two"}, files)

	_, err = apply(root, []edit{{"text", "two", "2"}})
	require.ErrorContains(t, err, "2 occurrences")
	_, err = apply(root, []edit{{"text", "three", "3"}})
	require.ErrorContains(t, err, "0 occurrences")
	_, err = apply(root, []edit{{"missing", "one", "1"}})
	require.ErrorIs(t, err, os.ErrNotExist)
}
