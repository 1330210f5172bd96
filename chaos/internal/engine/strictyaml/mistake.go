package strictyaml

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

const maxReported = 20

// A mistake is an error in one value of a document.
type mistake struct {
	error
	path   string
	inputs []string // the paths of the other values that the failed check read
	line   int      // set for decoding mistakes only
}

func (m mistake) Unwrap() error { return m.error }

// At returns an error about the value at path, such as "faults[0].nodes", or nil if err is nil.
func At(path string, err error) error {
	if err == nil {
		return nil
	}
	if path != "" {
		err = fmt.Errorf("%s: %w", path, err)
	}
	return mistake{error: err, path: path}
}

// DependsOn marks the errors in err as meaningful only if the values at paths are valid.
// The empty path is the whole document.
func DependsOn(err error, paths ...string) error {
	var errs []error
	for _, m := range split(err) {
		m.inputs = slices.Concat(m.inputs, paths)
		errs = append(errs, m)
	}
	return errors.Join(errs...)
}

// Join is like [errors.Join], but omits follow-on errors: a validation error is omitted if an
// earlier error concerns the same value, or a value that it [DependsOn].
func Join(errs ...error) error {
	var kept []error
	invalid, partlyInvalid := map[string]bool{}, map[string]bool{}
	isAffected := func(path string) bool {
		return partlyInvalid[path] || slices.ContainsFunc(ancestry(path), func(p string) bool { return invalid[p] })
	}
	for _, m := range split(errors.Join(errs...)) {
		if m.line == 0 && (isAffected(m.path) || slices.ContainsFunc(m.inputs, isAffected)) {
			continue
		}
		kept, invalid[m.path] = append(kept, m), true
		for _, path := range ancestry(m.path) {
			partlyInvalid[path] = true
		}
	}
	return errors.Join(kept...)
}

// split returns the errors that err joins. An error that is not from [At] has the empty path.
func split(err error) (list []mistake) {
	if joined, ok := err.(interface{ Unwrap() []error }); ok {
		for _, err := range joined.Unwrap() {
			list = append(list, split(err)...)
		}
	} else if err != nil {
		m, _ := errors.AsType[mistake](err)
		m.error = err
		list = append(list, m)
	}
	return list
}

// ancestry returns path, its parent, and so on up to the empty path.
func ancestry(path string) []string {
	if path == "" {
		return []string{""}
	}
	return append([]string{path}, ancestry(path[:max(strings.LastIndexAny(path, ".["), 0)])...)
}

// report lists the errors in err in line order. An error about an omitted value gets the line
// number of the value's parent.
func (f *File) report(err error) error {
	list := split(err)
	for i, m := range list {
		for _, path := range ancestry(m.path) {
			list[i].line = cmp.Or(list[i].line, f.lines[path])
		}
	}
	slices.SortStableFunc(list, func(a, b mistake) int { return cmp.Compare(a.line, b.line) })
	var errs []error
	for _, m := range list[:min(len(list), maxReported)] {
		errs = append(errs, Errorf("%s:%d: %w", f.Name, m.line, m))
	}
	if len(list) > maxReported {
		errs = append(errs, Errorf("%s: and %d more", f.Name, len(list)-maxReported))
	}
	return errors.Join(errs...)
}

// unprintable matches control characters, bidi overrides, line separators and invalid UTF-8.
var unprintable = regexp.MustCompile(`[\pC\p{Zl}\p{Zp}\x{FFFD}]`)

// Errorf is like [fmt.Errorf], but the message is one line that is safe to print to a terminal.
// If the message needs escaping, the result does not wrap an error.
func Errorf(format string, args ...any) error {
	err := fmt.Errorf(format, args...)
	if !unprintable.MatchString(err.Error()) {
		return err
	}
	return errors.New(unprintable.ReplaceAllStringFunc(err.Error(), func(s string) string {
		return strings.Trim(strconv.QuoteToASCII(s), `"`)
	}))
}
