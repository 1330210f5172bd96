package doccheck

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/yuin/goldmark/v2/ast"
	"github.com/yuin/goldmark/v2/extension"
	"github.com/yuin/goldmark/v2/parser"
)

const root = "../../.."

// A file has a slash-separated path relative to the root of the repository.
type file struct {
	path     string
	content  []byte
	markdown ast.Node // nil unless the file is Markdown
}

func newFile(name string, content []byte) file {
	f := file{path: name, content: content}
	if path.Ext(name) == ".md" {
		f.markdown = parser.New(parser.WithExtensions(extension.NewTableParser())).Parse(content)
	}
	return f
}

// position formats a byte offset as "path:line".
func (f file) position(offset int) string {
	return fmt.Sprintf("%s:%d", f.path, 1+bytes.Count(f.content[:offset], []byte("\n")))
}

// A repository is a list of files. Links may lead only to these files and their directories.
type repository []file

// trackedFiles reads the working copies of the files that git tracks. It leaves out testdata
// directories, whose golden files and fixtures refer to files that do not exist.
func trackedFiles(t *testing.T) repository {
	t.Helper()
	out, err := exec.Command("git", "-C", root, "ls-files", "-z", ":!*/testdata/*").Output()
	require.NoError(t, err, "git ls-files")
	var r repository
	for name := range strings.SplitSeq(strings.TrimSuffix(string(out), "\x00"), "\x00") {
		content, err := os.ReadFile(filepath.Join(root, name))
		if os.IsNotExist(err) {
			continue // deleted, but not yet staged
		}
		require.NoError(t, err)
		r = append(r, newFile(name, content))
	}
	return r
}

func (r repository) find(name string) (file, bool) {
	i := slices.IndexFunc(r, func(f file) bool { return f.path == name })
	if i < 0 {
		return file{}, false
	}
	return r[i], true
}

func (r repository) hasDirectory(name string) bool {
	return name == "." || slices.ContainsFunc(r, func(f file) bool { return strings.HasPrefix(f.path, name+"/") })
}

// descendants returns the nodes of type T below parent, in document order. parent may be nil.
func descendants[T ast.Node](parent ast.Node) []T {
	if parent == nil {
		return nil
	}
	var found []T
	for child := parent.FirstChild(); child != nil; child = child.NextSibling() {
		if node, ok := child.(T); ok {
			found = append(found, node)
		}
		found = append(found, descendants[T](child)...)
	}
	return found
}

// plainText returns the text of a node without its markup.
func (f file) plainText(node ast.Node) string {
	var b strings.Builder
	for _, part := range descendants[ast.Node](node) {
		switch part := part.(type) {
		case *ast.Text:
			b.WriteString(part.Value.Value(f.content))
		case *ast.CodeSpan:
			b.WriteString(part.Value.Value(f.content))
		}
	}
	return b.String()
}
