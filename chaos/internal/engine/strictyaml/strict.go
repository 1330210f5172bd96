// Package strictyaml decodes hand-written YAML and JSON files. It rejects everything that a lenient
// decoder would ignore or guess, and its errors give the file, the line and the key.
package strictyaml

import (
	"errors"
	"fmt"
	"io"
	"reflect"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"
)

// MaxSize is the size limit of a file, in bytes.
const MaxSize = 1 << 20

// A File is a hand-written file. Set its exported fields and call [Decode].
type File struct {
	Name        string // the file name to show in errors
	Nanoseconds bool   // read a duration without a unit as nanoseconds instead of rejecting it

	// Validate, if not nil, checks the decoded values and returns the joined errors from [At]. It
	// runs even if some values could not be decoded, so that one error lists all mistakes.
	Validate func() error

	lines map[string]int // the line number of each value, by a path such as "faults[0].nodes"
}

// Decode reads one document from r into the struct v. Keys are the names in the fields' json tags,
// in any spelling that [Canonical] accepts, and fields without a key in the document keep their
// values. A string field with the tag `list:"true"` also accepts a list, which is joined with
// commas. A struct whose keys are the durations min and max also accepts a [Range]. The error has a
// line for each mistake.
func Decode[T any](f *File, r io.Reader, v *T) error {
	data, err := io.ReadAll(io.LimitReader(r, MaxSize+1))
	if err != nil {
		return Errorf("%w", err)
	}
	if len(data) > MaxSize {
		return Errorf("%s: the file is larger than the limit of %d MiB", f.Name, MaxSize>>20)
	}

	root, err := parse(data)
	if err != nil {
		return Errorf("%s: %w", f.Name, err)
	}

	f.lines = map[string]int{"": root.Line}
	err = f.decode("", root, reflect.ValueOf(v).Elem())
	if f.Validate != nil {
		err = Join(err, f.Validate())
	}
	return f.report(err)
}

// Has reports whether the decoded document has a value at path.
func (f *File) Has(path string) bool { return f.lines[path] > 0 }

// atLine is like [At], but for a decoding error, whose line number is already known.
func atLine(line int, path string, err error) error {
	return mistake{error: At(path, err), path: path, line: line}
}

func (f *File) decode(path string, n *yaml.Node, v reflect.Value) error {
	line := f.lines[path]
	switch {
	case n.Kind == yaml.AliasNode:
		return atLine(line, path, errors.New("aliases are not supported; repeat the value"))
	case n.Tag == "!!null" && n.Value == "":
		return atLine(line, path, errors.New("the value is missing"))
	case n.Tag == "!!null":
		return nil
	case v.Kind() == reflect.Struct && n.Kind == yaml.MappingNode:
		var errs []error
		for pair := range slices.Chunk(n.Content, 2) {
			errs = append(errs, f.decodeField(path, pair[0], pair[1], v, n.Style == yaml.FlowStyle))
		}
		return errors.Join(errs...)
	case v.Kind() == reflect.Slice && n.Kind == yaml.SequenceNode:
		v.Set(reflect.MakeSlice(v.Type(), len(n.Content), len(n.Content)))
		var errs []error
		for i, item := range n.Content {
			path := fmt.Sprintf("%s[%d]", path, i)
			f.lines[path] = item.Line
			errs = append(errs, f.decode(path, item, v.Index(i)))
		}
		return errors.Join(errs...)
	}
	if want, ok := f.decodeScalar(path, n, v); n.Kind != yaml.ScalarNode {
		return atLine(line, path, fmt.Errorf("want %s", want))
	} else if !ok {
		return atLine(line, path, fmt.Errorf("got %.40q, want %s", n.Value, want))
	}
	return nil
}

func (f *File) decodeField(parent string, key, value *yaml.Node, v reflect.Value, inBraces bool) error {
	fields, keys := keysOf(v.Type())
	pathOf := func(name string) string { return strings.TrimPrefix(fmt.Sprintf("%s.%.40s", parent, name), ".") }
	name := Canonical(key.Value, keys)
	path, i := pathOf(name), slices.Index(keys, name)
	switch {
	case i < 0 && slashComment.MatchString(name): // in braces, such a comment becomes a part of the next key
		return atLine(key.Line, parent, errSlashComment)
	case i < 0 && value.Tag == "!!null" && inBraces:
		return atLine(key.Line, path, errors.New("not a key; a list needs brackets, as in [1, 2]"))
	case i < 0:
		err := At(path, fmt.Errorf("unknown key; %s", hint(name, keys)))
		if near := Nearest(name, keys); len(near) > 0 {
			path = pathOf(near[0]) // so that the intended key is not also reported as missing
		}
		return mistake{error: err, path: path, line: key.Line}
	case f.Has(path):
		return atLine(key.Line, path, fmt.Errorf("already set on line %d", f.lines[path]))
	}
	f.lines[path] = key.Line
	if fields[i].Tag.Get("list") != "" && value.Kind == yaml.SequenceNode {
		var items []string
		if err := f.decode(path, value, reflect.ValueOf(&items).Elem()); err != nil {
			return err
		}
		value = &yaml.Node{Kind: yaml.ScalarNode, Value: strings.Join(items, ",")}
	}
	return f.decode(path, value, v.FieldByIndex(fields[i].Index))
}

// keysOf returns the fields of a struct that have a key, and their keys.
func keysOf(t reflect.Type) (fields []reflect.StructField, keys []string) {
	for _, field := range reflect.VisibleFields(t) {
		if key, _, _ := strings.Cut(field.Tag.Get("json"), ","); key != "" {
			fields, keys = append(fields, field), append(keys, key)
		}
	}
	return fields, keys
}
