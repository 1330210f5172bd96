package main

import (
	"errors"
	"fmt"
	"go/scanner"
	"go/token"
	"path"
	"slices"
	"strings"
	"unicode"
)

// An Edit replaces Old with New in a declaration or a file.
//
// Target names a top-level declaration of the library, such as "Validity" or "round.apply".
// Receivers are written without "*" and type parameters. A name that several packages declare
// needs the package name in front: "lockkey.round.apply". A Target that contains a slash or ends
// in ".go" is instead a file path relative to the module root.
//
// Old must occur exactly once in the target, after the mutant's earlier edits. Go code is
// compared token by token, ignoring whitespace and comments. Other files are compared as text.
//
// Where New behaves differently from Old, it must call reached(), or hit(v), which returns v.
// A mutant that is never reached has not been tested.
type Edit struct{ Target, Old, New string }

// A span is a range of byte offsets in a file.
type span struct{ start, end int }

// A draft is a file with some of a mutant's edits applied.
type draft struct {
	text     string
	replaced []replacement // in the order of the edits
}

// A replacement records that the text in old was replaced with length bytes.
type replacement struct {
	old    span
	length int
}

// apply returns the text of the files that the mutant changes, by path in the module.
// The error describes every edit that does not fit the source.
func (m *Mutant) apply(lib *library) (map[string]string, error) {
	drafts := map[string]*draft{}
	var errs []error
	for i, e := range m.Edits {
		if err := e.apply(lib, drafts); err != nil {
			errs = append(errs, fmt.Errorf("mutant %s is stale: edit %d (%s): %w", m.Name, i+1, e.Target, err))
		}
	}
	if len(errs) > 0 {
		return nil, errors.Join(errs...)
	}
	files := map[string]string{}
	for name, d := range drafts {
		files[name] = d.text
	}
	return files, nil
}

// apply makes the edit in drafts, and adds the target's file to drafts if it is missing.
func (e Edit) apply(lib *library, drafts map[string]*draft) error {
	target, err := lib.locate(e.Target)
	if err != nil {
		return err
	}
	d := drafts[target.file]
	if d == nil {
		d = &draft{text: target.text}
		drafts[target.file] = d
	}
	find, text := findText, e.New
	if path.Ext(target.file) == ".go" {
		find, text = findTokens, e.goReplacement()
	}
	within := d.current(target.span)
	found, err := find(d.text[within.start:within.end], e.Old)
	if err != nil {
		return err
	}
	if len(found) == 0 {
		return fmt.Errorf("%q not found in %s", abbreviate(e.Old), target)
	}
	if len(found) > 1 {
		var lines []int
		for _, s := range found {
			lines = append(lines, lineAt(d.text, within.start+s.start))
		}
		return fmt.Errorf("%q occurs %d times in %s, on lines %v; want once", abbreviate(e.Old), len(found), target.file, lines)
	}
	d.replace(span{within.start + found[0].start, within.start + found[0].end}, text)
	return nil
}

// goReplacement returns the text that replaces the tokens of Old. The whitespace around those
// tokens stays in the file, so New loses its own on each side where Old has whitespace.
func (e Edit) goReplacement() string {
	text := e.New
	if strings.TrimLeftFunc(e.Old, unicode.IsSpace) != e.Old {
		text = strings.TrimLeftFunc(text, unicode.IsSpace)
	}
	if strings.TrimRightFunc(e.Old, unicode.IsSpace) != e.Old {
		text = strings.TrimRightFunc(text, unicode.IsSpace)
	}
	return " " + text + " " // the spaces keep New from merging with adjacent tokens
}

func (d *draft) replace(old span, text string) {
	d.text = d.text[:old.start] + text + d.text[old.end:]
	d.replaced = append(d.replaced, replacement{old, len(text)})
}

// current translates a span of the original file to the draft. Parsing the draft again would not
// work, because one edit may open a block that a later edit closes.
func (d *draft) current(s span) span {
	for _, r := range d.replaced {
		growth := r.length - (r.old.end - r.old.start)
		switch {
		case r.old.end <= s.start:
			s = span{s.start + growth, s.end + growth}
		case r.old.start < s.end:
			s = span{min(s.start, r.old.start), max(s.end, r.old.end) + growth}
		}
	}
	return s
}

// findText returns the occurrences of old in text.
func findText(text, old string) ([]span, error) {
	if old == "" {
		return nil, errors.New("the old text is empty")
	}
	var found []span
	for i := range len(text) {
		if strings.HasPrefix(text[i:], old) {
			found = append(found, span{i, i + len(old)})
		}
	}
	return found, nil
}

// findTokens returns the occurrences of the Go tokens of old in text.
func findTokens(text, old string) ([]span, error) {
	want, _, err := tokenize(old)
	if err != nil {
		return nil, fmt.Errorf("the old text must consist of whole Go tokens: %w", err)
	}
	if len(want) == 0 {
		return nil, errors.New("the old text has no Go tokens, and comments are ignored")
	}
	tokens, spans, err := tokenize(text)
	if err != nil {
		return nil, err
	}
	var found []span
	for i := 0; i+len(want) <= len(tokens); i++ {
		if slices.Equal(tokens[i:i+len(want)], want) {
			found = append(found, span{spans[i].start, spans[i+len(want)-1].end})
		}
	}
	return found, nil
}

// tokenize returns the Go tokens of text and their positions. It omits comments and the
// semicolons that line breaks imply.
func tokenize(text string) (tokens []string, spans []span, err error) {
	var s scanner.Scanner
	var errs scanner.ErrorList
	file := token.NewFileSet().AddFile("", -1, len(text))
	s.Init(file, []byte(text), errs.Add, 0)
	for {
		pos, kind, literal := s.Scan()
		switch {
		case kind == token.EOF:
			return tokens, spans, errs.Err()
		case kind == token.SEMICOLON && literal == "\n":
			continue
		case literal == "":
			literal = kind.String()
		}
		start := file.Offset(pos)
		tokens, spans = append(tokens, literal), append(spans, span{start, start + len(literal)})
	}
}

// lineAt returns the number of the line that contains the offset.
func lineAt(text string, offset int) int { return 1 + strings.Count(text[:offset], "\n") }

// abbreviate shortens code to a part of one line, for an error message.
func abbreviate(code string) string {
	const limit = 80
	short := []rune(strings.Join(strings.Fields(code), " "))
	if len(short) > limit {
		return string(short[:limit]) + "..."
	}
	return string(short)
}
