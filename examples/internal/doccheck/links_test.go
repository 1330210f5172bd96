package doccheck

import (
	"bytes"
	"fmt"
	"net/url"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/yuin/goldmark/v2/ast"
	extast "github.com/yuin/goldmark/v2/extension/ast"
)

var (
	pageReference = regexp.MustCompile(`\bdocs/[\w-]+\.md(#[\w-]+)?`)
	notInSlug     = regexp.MustCompile(`[^\pL\pM\pN_ -]`)
)

// A link is a URL at a byte offset of a file. A leading slash stands for the repository's root.
type link struct {
	url    string
	offset int
}

// links returns the links and images of a Markdown file, or the pages that a source file mentions.
func (f file) links() []link {
	var links []link
	for _, node := range descendants[ast.Node](f.markdown) {
		switch node := node.(type) {
		case *ast.Link:
			links = append(links, link{node.Destination.Value(f.content), node.Pos()})
		case *ast.Image:
			links = append(links, link{node.Destination.Value(f.content), node.Pos()})
		}
	}
	if f.isSource() {
		for _, match := range pageReference.FindAllIndex(f.content, -1) {
			links = append(links, link{"/" + string(f.content[match[0]:match[1]]), match[0]})
		}
	}
	return links
}

func (f file) isSource() bool {
	return slices.Contains([]string{".go", ".yaml", ".yml", ".sh"}, path.Ext(f.path)) ||
		bytes.HasPrefix(f.content, []byte("#!"))
}

// anchors returns the anchors that GitHub generates for the file's headings.
func (f file) anchors() []string {
	var anchors []string
	for _, heading := range descendants[*ast.Heading](f.markdown) {
		slug := strings.ReplaceAll(notInSlug.ReplaceAllString(strings.ToLower(f.plainText(heading)), ""), " ", "-")
		anchor := slug
		for n := 1; slices.Contains(anchors, anchor); n++ {
			anchor = fmt.Sprintf("%s-%d", slug, n)
		}
		anchors = append(anchors, anchor)
	}
	return anchors
}

// brokenLinks returns a message for each link to a missing file or heading.
func (r repository) brokenLinks() []string {
	var problems []string
	for _, f := range r {
		for _, l := range f.links() {
			if err := r.follow(f, l); err != nil {
				problems = append(problems, fmt.Sprintf("%s: %v", f.position(l.offset), err))
			}
		}
	}
	return problems
}

// follow returns an error if the link has no target. It accepts every external link.
func (r repository) follow(from file, l link) error {
	u, err := url.Parse(l.url)
	if err != nil || u.Scheme != "" || u.Host != "" {
		return err
	}
	name := path.Join(path.Dir(from.path), u.Path)
	if u.Path == "" {
		name = from.path
	} else if path.IsAbs(u.Path) {
		name = path.Join(".", u.Path)
	}
	target, ok := r.find(name)
	if !ok && !r.hasDirectory(name) {
		return fmt.Errorf("%s is not a tracked file or directory", name)
	}
	if u.Fragment != "" && !slices.Contains(target.anchors(), u.Fragment) {
		return fmt.Errorf("%s has no heading with the anchor #%s", name, u.Fragment)
	}
	return nil
}

// listedDirectories returns the code spans that end with a slash in the first column of a table.
func (f file) listedDirectories() []string {
	var directories []string
	for _, row := range descendants[*extast.TableRow](f.markdown) {
		for _, code := range descendants[*ast.CodeSpan](row.FirstChild()) {
			if name, ok := strings.CutSuffix(code.Value.Value(f.content), "/"); ok {
				directories = append(directories, name)
			}
		}
	}
	return directories
}
