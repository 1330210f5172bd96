package main

import (
	"fmt"
	"go/ast"
	"go/format"
	"go/parser"
	"go/token"
	"go/types"
	"slices"
	"strings"
)

// A source is a Go file, as text and parsed.
type source struct {
	text    string
	file    *ast.File
	funcs   map[string]*ast.FuncDecl // by receiver and name
	imports []string
	rest    []ast.Decl // all others
}

func newSource(path, text string) (*source, error) {
	file, err := parser.ParseFile(token.NewFileSet(), path, text, parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}
	s := &source{text: text, file: file, funcs: map[string]*ast.FuncDecl{}}
	for _, i := range file.Imports {
		s.imports = append(s.imports, s.of(i))
	}
	for _, d := range file.Decls {
		f, isFunc := d.(*ast.FuncDecl)
		g, isOther := d.(*ast.GenDecl)
		switch {
		case isFunc:
			s.funcs[keyOf(f)] = f
		case isOther && g.Tok != token.IMPORT:
			s.rest = append(s.rest, d)
		}
	}
	return s, nil
}

// keyOf returns the name of a function, or "T.name" for a method of T, *T or T[P].
func keyOf(f *ast.FuncDecl) string {
	if f.Recv.NumFields() == 0 {
		return f.Name.Name
	}
	receiver, _, _ := strings.Cut(types.ExprString(f.Recv.List[0].Type), "[")
	return strings.Trim(receiver, "(*)") + "." + f.Name.Name
}

func (s *source) offset(p token.Pos) int { return int(p - s.file.FileStart) }

// of returns the text of a node.
func (s *source) of(n ast.Node) string { return s.text[s.offset(n.Pos()):s.offset(n.End())] }

// header returns the text of a function up to its body.
func (s *source) header(f *ast.FuncDecl) string {
	return s.text[s.offset(f.Pos()):s.offset(f.Body.Lbrace)]
}

// A change is what a mutant changes in a file.
type change struct {
	funcs    []string // keys of functions with another body
	added    []string // texts of new declarations
	declares []string // what those declare
	imports  []string // new ones
}

// changeTo returns what is new in changed. It returns false if that is more than other bodies of
// functions and new declarations.
func (s *source) changeTo(changed *source) (c change, ok bool) {
	for _, i := range changed.imports {
		if !slices.Contains(s.imports, i) {
			c.imports = append(c.imports, i)
		}
	}
	same := 0
	for _, d := range changed.rest {
		if same < len(s.rest) && sameTokens(changed.of(d), s.of(s.rest[same])) {
			same++
			continue
		}
		c.added, c.declares = append(c.added, changed.of(d)), append(c.declares, declared(d)...)
	}
	kept := 0
	for key, f := range changed.funcs {
		old := s.funcs[key]
		if old == nil {
			c.added, c.declares = append(c.added, changed.of(f)), append(c.declares, key)
			continue
		}
		kept++
		if changed.of(f) == s.of(old) {
			continue
		}
		if !canDispatch(f) || !sameTokens(changed.header(f), s.header(old)) {
			return c, false
		}
		c.funcs = append(c.funcs, key)
	}
	return c, same == len(s.rest) && kept == len(s.funcs)
}

// sameTokens reports whether two parts of parsed files differ only in whitespace and comments.
func sameTokens(a, b string) bool {
	if a == b {
		return true
	}
	first, _, _ := tokenize(a) // code that parses has no invalid tokens
	second, _, _ := tokenize(b)
	return slices.Equal(first, second)
}

// canDispatch reports whether a function can call another form of itself that does the same: recover
// works only in what was deferred.
func canDispatch(f *ast.FuncDecl) bool {
	ok := f.Body != nil && f.Name.Name != "init" && f.Name.Name != "_"
	ast.Inspect(f, func(n ast.Node) bool {
		name, isName := n.(*ast.Ident)
		if isName && name.Name == "recover" {
			ok = false
		}
		return ok
	})
	return ok
}

// declared returns the names that a declaration other than of a function declares.
func declared(d ast.Decl) (names []string) {
	for _, spec := range d.(*ast.GenDecl).Specs {
		names = append(names, specNames(spec)...)
	}
	return names
}

// specNames returns the names of the types, variables or constants that spec declares.
func specNames(spec ast.Spec) (names []string) {
	switch spec := spec.(type) {
	case *ast.TypeSpec:
		names = append(names, spec.Name.Name)
	case *ast.ValueSpec:
		for _, n := range spec.Names {
			names = append(names, n.Name)
		}
	}
	return names
}

// form returns the function as the one that the mutant with that number has.
func (s *source) variant(f *ast.FuncDecl, number int) string {
	end := s.offset(f.Name.End())
	return s.text[s.offset(f.Pos()):end] + suffix(number) + s.text[end:s.offset(f.End())]
}

func suffix(number int) string { return fmt.Sprint("Mutant", number) }

// switched returns the function's beginning, in which it hands its call on to the form of the mutant that
// the process has, if it is one of numbers.
func dispatchHeader(f *ast.FuncDecl, numbers []int) string {
	var call strings.Builder
	if f.Type.Results.NumFields() > 0 {
		call.WriteString("return ")
	}
	if f.Recv != nil {
		call.WriteString(paramNames(f.Recv)[0] + ".")
	}
	call.WriteString(f.Name.Name + "%s")
	if f.Type.TypeParams != nil {
		call.WriteString("[" + strings.Join(paramNames(f.Type.TypeParams), ", ") + "]")
	}
	call.WriteString("(" + strings.Join(paramNames(f.Type.Params), ", "))
	if p := f.Type.Params.List; len(p) > 0 {
		if _, variadic := p[len(p)-1].Type.(*ast.Ellipsis); variadic {
			call.WriteString("...")
		}
	}
	call.WriteString(")")
	if f.Type.Results.NumFields() == 0 {
		call.WriteString("; return")
	}
	var header strings.Builder
	if err := format.Node(&header, token.NewFileSet(), &ast.FuncDecl{Recv: f.Recv, Name: f.Name, Type: f.Type}); err != nil {
		panic(err) // it was parsed
	}
	header.WriteString(" { switch mutantNumber { ")
	for _, n := range numbers {
		fmt.Fprintf(&header, "case %d: "+call.String()+"; ", n, suffix(n))
	}
	header.WriteString("};")
	return header.String()
}

// named returns the names of parameters, after it has given one to each that has none.
func paramNames(list *ast.FieldList) (names []string) {
	for _, field := range list.List {
		if len(field.Names) == 0 {
			field.Names = []*ast.Ident{ast.NewIdent("_")}
		}
		for _, n := range field.Names {
			if n.Name == "_" {
				n.Name = fmt.Sprintf("unnamed%d_%d", list.Opening, len(names))
			}
			names = append(names, n.Name)
		}
	}
	return names
}
