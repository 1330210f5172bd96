package report

import (
	_ "embed"
	"html/template"
	"net/url"
	"path/filepath"

	"github.com/quorumlock/redlock/chaos/internal/engine/check"
	"github.com/quorumlock/redlock/chaos/internal/engine/humanize"
)

// Generator is the content of every page's "generator" meta tag. Package report replaces only pages
// with that tag.
const Generator = "github.com/quorumlock/redlock/chaos"

//go:embed layout.html.tmpl
var layout string

// PageTemplate returns the layout filled with content, which must define the templates "title", "style"
// and "body". The template's data must have the fields Exit and Reason. PageTemplate panics if content
// does not parse.
//
// In addition to funcs, content may call "clean" ([humanize.Clean]), "link" (the URL of a relative path) and
// "word" ([check.ExitWord]). The template "status" gives the CSS class for an exit status. The template
// "tested" says what was tested, given a non-empty []*Summary.
func PageTemplate(content string, funcs template.FuncMap) *template.Template {
	t := template.New("layout").Funcs(template.FuncMap{
		"clean":     humanize.Clean,
		"link":      link,
		"word":      check.ExitWord,
		"describe":  describeRuns,
		"generator": func() string { return Generator },
	})
	t = template.Must(t.Parse(layout))
	return template.Must(t.Funcs(funcs).Parse(content))
}

// link returns the URL of a relative path. The template's own escaping would keep the meaning that "#", "?",
// "%" and ":" have in a URL.
func link(path string) string { return (&url.URL{Path: filepath.ToSlash(path)}).String() }
