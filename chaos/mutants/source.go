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

// A source holds the text and the syntax tree of a Go file.
type source struct {
	text    string
	file    *ast.File
	funcs   map[string]*ast.FuncDecl // by keyOf
	imports []string
	rest    []ast.Decl // declarations other than functions and imports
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

// A change is the difference that a mutant makes to one file.
type change struct {
	funcs    []string // keys of the functions whose body changed
	added    []string // source text of the new declarations
	declares []string // names that the new declarations declare
	imports  []string // new imports
}

// changeTo returns the difference between s and changed. It returns false if the shared program
// cannot express the difference, which must consist only of changed function bodies, new
// declarations and new imports.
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

// canDispatch reports whether f can forward its calls to a variant of itself. A function that calls
// recover cannot, because recover works only when a deferred function calls it directly.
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

// declared returns the names that a type, var or const declaration declares.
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

// variant returns the text of f, with the mutant's number appended to its name.
func (s *source) variant(f *ast.FuncDecl, number int) string {
	end := s.offset(f.Name.End())
	return s.text[s.offset(f.Pos()):end] + suffix(number) + s.text[end:s.offset(f.End())]
}

func suffix(number int) string { return fmt.Sprint("Mutant", number) }

// dispatchHeader returns the signature and opening brace of f, followed by a switch that calls the
// variant of the active mutant if its number is in numbers.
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
		panic(err) // a parsed signature can always be formatted
	}
	header.WriteString(" { switch mutantNumber { ")
	for _, n := range numbers {
		fmt.Fprintf(&header, "case %d: "+call.String()+"; ", n, suffix(n))
	}
	header.WriteString("};")
	return header.String()
}

// paramNames returns the names in list. It first generates a name for each blank or unnamed
// parameter.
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
