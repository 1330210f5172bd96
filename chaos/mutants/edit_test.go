package main

import (
	"go/format"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

// writeLibrary writes a module named m with the given files.
func writeLibrary(t *testing.T, files map[string]string) *library {
	t.Helper()
	dir := t.TempDir()
	files["go.mod"] = "module m\n\ngo 1.23\n"
	for name, text := range files {
		require.NoError(t, os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o777))
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o666))
	}
	t.Setenv("GOWORK", "off")
	return newLibrary(dir)
}

func mutant(name string, edits ...Edit) Mutant { return Mutant{Name: name, Edits: edits} }

const editedRoot = `package root

const (
	low  = 1
	high = 1
)

type table[K comparable, V any] struct{ size int }

func (t *table[K, V]) grow() { t.size += 1 }

func Sum(a, ab int) int {
	// Add a to ab.
	return a + /* both */
		ab + 1
}

func New() string { return "a  b" }

type key struct{}

func (key) Len() int { return 1 }
`

func editedLibrary(t *testing.T) *library {
	const duplicate = "package other\n\nfunc Sum() {}\n"
	return writeLibrary(t, map[string]string{
		"root.go":             editedRoot,
		"internal/key/key.go": "package key\n\nfunc New() int { return 1 }\n\nfunc Len() int { return 1 }\n",
		"lua/a.lua":           "x  y y",
		"root_test.go":        duplicate,
		"ignored.go":          "//go:build ignore\n\n" + duplicate,
		"cmd/tool/a.go":       duplicate,
		"testdata/a.go":       duplicate,
		"nested/a.go":         duplicate,
		"nested/go.mod":       "module nested\n",
	})
}

func TestEditsMatchTokensInTheirTarget(t *testing.T) {
	lib := editedLibrary(t)
	for _, c := range []struct {
		Mutant
		file, want string
	}{
		{mutant("whitespace and comments", Edit{"Sum", "return a+ab // sum", "return 7"}), "root.go", "return 7 + 1\n"},
		{mutant("line break after Old", Edit{"Sum", "+ ab\n", "+ 7\n"}), "root.go", "return a + 7 + 1\n"},
		{mutant("function", Edit{"Sum", "1", "2"}), "root.go", "ab + 2\n"},
		{mutant("generic receiver", Edit{"table.grow", "1", "2"}), "root.go", "t.size += 2"},
		{mutant("type", Edit{"table", "int", "int64"}), "root.go", "size int64"},
		{mutant("constant in a group", Edit{"high", "1", "2"}), "root.go", "low  = 1\n\thigh = 2"},
		{mutant("qualified", Edit{"key.New", "1", "2"}), "internal/key/key.go", "New() int { return 2 }"},
		{mutant("package before type", Edit{"key.Len", "1", "2"}), "internal/key/key.go", "Len() int { return 2 }"},
		{mutant("qualified method", Edit{"root.key.Len", "1", "2"}), "root.go", "Len() int { return 2 }"},
		{mutant("path", Edit{"root.go", "low=1", "low = 2"}), "root.go", "low  = 2"},
		{mutant("Lua", Edit{"lua/a.lua", "x ", "z"}), "lua/a.lua", "z y y"},
		{mutant("later edits see earlier edits",
			Edit{"root.go", "package root", "package root\n\nimport _ \"embed\""},
			Edit{"table.grow", "t.size", "if t != nil { t.size"},
			Edit{"table.grow", "nil { t.size += 1 }", "nil { t.size += 2 } }"},
		), "root.go", "if t != nil {\n\t\tt.size += 2\n\t}\n}"},
	} {
		files, err := c.apply(lib)
		require.NoError(t, err)
		require.Len(t, files, 1, c.Name)
		text := []byte(files[c.file])
		if filepath.Ext(c.file) == ".go" {
			text, err = format.Source(text)
			require.NoError(t, err, c.Name)
		}
		require.Contains(t, string(text), c.want, c.Name)
	}
}

func TestStaleEditsSayWhy(t *testing.T) {
	lib := editedLibrary(t)
	for e, want := range map[Edit]string{
		{"Sum", "t.size", ""}:       `"t.size" not found in root.go:12-16`,
		{"Sum", "b", ""}:            "not found",
		{"root.New", `"a b"`, ""}:   "not found",
		{"Sum", "a", ""}:            `"a" occurs 2 times in root.go, on lines [12 14]`,
		{"Sum", "// Add a", ""}:     "no Go tokens",
		{"root.New", `"a`, ""}:      "whole Go tokens",
		{"New", "return", ""}:       "ambiguous name; use one of key.New (internal/key/key.go), root.New (root.go)",
		{"list.grow", "1", ""}:      "no such declaration; similar names: root.table.grow (root.go)",
		{"missing", "1", ""}:        "no such declaration",
		{"missing.go", "1", ""}:     "missing.go",
		{"lua/a.lua", "x y", ""}:    "not found",
		{"lua/a.lua", "y", ""}:      "occurs 2 times",
		{"lua/a.lua", "", "return"}: "empty",
	} {
		m := mutant("m", Edit{"low", "1", "2"}, e)
		_, err := m.apply(lib)
		require.ErrorContains(t, err, "mutant m is stale: edit 2 ("+e.Target+"): ")
		require.ErrorContains(t, err, want)
	}
}
