// Package strict decodes hand-written YAML and JSON files. It rejects everything that a lenient
// decoder would ignore or guess, and its errors give the file, the line and the key.
package strict

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"
)

// MaxSize is the size limit of a file, in bytes.
const MaxSize = 1 << 20

// A File is a hand-written file. Set its exported fields and call [Decode].
type File struct {
	Name        string // for errors
	Nanoseconds bool   // a duration without a unit is in nanoseconds, instead of an error

	lines map[string]int // by path, such as "faults[0].nodes"
}

// Decode reads one document from r into the struct v. Keys are the names in the fields' json tags,
// and fields without a key in the document keep their values. A string field with the tag
// `list:"true"` also accepts a list, which is joined with commas.
func Decode[T any](f *File, r io.Reader, v *T) error {
	data, err := io.ReadAll(io.LimitReader(r, MaxSize+1))
	if err != nil {
		return err
	}
	if len(data) > MaxSize {
		return fmt.Errorf("%s: the file is larger than the limit of %d MiB", f.Name, MaxSize>>20)
	}
	if json.Valid(data) {
		data = toYAML(data)
	}
	if !bytes.HasPrefix(data, []byte("\xff\xfe")) && !bytes.HasPrefix(data, []byte("\xfe\xff")) { // the YAML library reads UTF-16
		data = bytes.ToValidUTF8(data, []byte("\uFFFD"))             // such as a comment in Windows-1252
		data = bytes.ReplaceAll(data, []byte("\u00A0"), []byte(" ")) // text copied from a web page
	}
	var root, next yaml.Node
	documents := yaml.NewDecoder(bytes.NewReader(data))
	switch err := documents.Decode(&root); {
	case errors.Is(err, io.EOF):
		return fmt.Errorf("%s: the file is empty", f.Name)
	case err != nil && regexp.MustCompile(`(?m)(^|\s)/[/*]`).Match(data):
		return fmt.Errorf("%s: %w; comments start with #", f.Name, err)
	case err != nil && strings.Contains(err.Error(), "cannot start any token"):
		return fmt.Errorf("%s: %w; indent with spaces instead of tabs, and remove Markdown fences", f.Name, err)
	case err != nil:
		return fmt.Errorf("%s: %w", f.Name, err)
	}
	if err := documents.Decode(&next); !errors.Is(err, io.EOF) && (err != nil || next.Content[0].Tag != "!!null") {
		return fmt.Errorf("%s: the file continues after its first document; use one file for each", f.Name)
	}
	f.lines = map[string]int{"": root.Content[0].Line}
	return f.Locate(f.decode("", root.Content[0], reflect.ValueOf(v).Elem()))
}

// toYAML replaces the parts of JSON that the YAML library rejects: tabs, and escapes such as \/.
func toYAML(data []byte) []byte {
	data = bytes.ReplaceAll(data, []byte("\t"), []byte(" "))
	return regexp.MustCompile(`"(\\.|[^"\\])*"`).ReplaceAllFunc(data, func(quoted []byte) []byte {
		var s string
		_ = json.Unmarshal(quoted, &s) // data is valid
		return strconv.AppendQuote(nil, s)
	})
}

// Has reports whether the decoded document has a value at path.
func (f *File) Has(path string) bool { return f.lines[path] > 0 }

// A pathError is an error in one value of a document.
type pathError struct {
	path string
	error
}

// At returns an error about the value at path, which [File.Locate] can find in a file.
func At(path string, err error) error {
	if path != "" {
		err = fmt.Errorf("%s: %w", path, err)
	}
	return &pathError{path, err}
}

// Locate adds the file's name to err, and the line if err is from [At]. The line of an omitted
// value is that of its parent. Locate returns nil if err is nil.
func (f *File) Locate(err error) error {
	if err == nil {
		return nil
	}
	at, ok := errors.AsType[*pathError](err)
	if !ok {
		return fmt.Errorf("%s: %w", f.Name, err)
	}
	path := at.path
	for path != "" && !f.Has(path) {
		path = path[:max(strings.LastIndexAny(path, ".["), 0)]
	}
	return fmt.Errorf("%s:%d: %w", f.Name, f.lines[path], err)
}

func (f *File) decode(path string, n *yaml.Node, v reflect.Value) error {
	switch {
	case n.Kind == yaml.AliasNode:
		return At(path, errors.New("aliases are not supported; repeat the value"))
	case n.Tag == "!!null" && n.Value == "":
		return At(path, errors.New("the value is missing"))
	case n.Tag == "!!null":
		return nil
	case v.Kind() == reflect.Struct && n.Kind == yaml.MappingNode:
		return f.decodeStruct(path, n, v)
	case v.Kind() == reflect.Slice && n.Kind == yaml.SequenceNode:
		v.Set(reflect.MakeSlice(v.Type(), len(n.Content), len(n.Content)))
		for i, item := range n.Content {
			path := fmt.Sprintf("%s[%d]", path, i)
			f.lines[path] = item.Line
			if err := f.decode(path, item, v.Index(i)); err != nil {
				return err
			}
		}
		return nil
	}
	if want, ok := f.decodeScalar(n, v); n.Kind != yaml.ScalarNode {
		return At(path, fmt.Errorf("want %s", want))
	} else if !ok {
		return At(path, fmt.Errorf("got %.40q, want %s", n.Value, want))
	}
	return nil
}

func (f *File) decodeStruct(parent string, n *yaml.Node, v reflect.Value) error {
	fields, keys := keysOf(v.Type())
	for pair := range slices.Chunk(n.Content, 2) {
		key, value := strings.ToLower(pair[0].Value), pair[1]
		path := strings.TrimPrefix(parent+"."+key, ".")
		first, i := f.lines[path], slices.Index(keys, key)
		f.lines[path] = pair[0].Line
		switch {
		case i < 0 && value.Tag == "!!null" && n.Style == yaml.FlowStyle:
			return At(path, errors.New("not a key; a list needs brackets, as in [1, 2]"))
		case i < 0:
			return At(path, fmt.Errorf("unknown key; the keys are %s", strings.Join(keys, ", ")))
		case first > 0:
			return At(path, fmt.Errorf("already set on line %d", first))
		case fields[i].Tag.Get("list") != "" && value.Kind == yaml.SequenceNode:
			var items []string
			if err := f.decode(path, value, reflect.ValueOf(&items).Elem()); err != nil {
				return err
			}
			value = &yaml.Node{Kind: yaml.ScalarNode, Value: strings.Join(items, ",")}
		}
		if err := f.decode(path, value, v.FieldByIndex(fields[i].Index)); err != nil {
			return err
		}
	}
	return nil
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

// decodeScalar sets v if n is a valid scalar for it, and describes the values that v accepts.
// The YAML library would truncate 2.5 to an integer and read 010 as octal.
func (f *File) decodeScalar(n *yaml.Node, v reflect.Value) (want string, ok bool) {
	integer, notInteger := strconv.ParseInt(n.Value, 10, 64)
	switch {
	case v.Type() == reflect.TypeFor[time.Duration]():
		d, err := time.ParseDuration(strings.ReplaceAll(n.Value, " ", ""))
		if f.Nanoseconds && notInteger == nil {
			d, err = time.Duration(integer), nil
		}
		v.SetInt(int64(d))
		return "a duration with a unit, such as 500ms or 2s", err == nil
	case v.CanInt():
		v.SetInt(integer)
		return "a whole number", notInteger == nil
	case v.CanFloat():
		return "a number", n.Decode(v.Addr().Interface()) == nil && !math.IsNaN(v.Float()) && !math.IsInf(v.Float(), 0)
	case v.Kind() == reflect.Bool:
		return "true or false", n.Decode(v.Addr().Interface()) == nil
	case v.Kind() == reflect.String:
		v.SetString(n.Value)
		return "a single value", true
	case v.Kind() == reflect.Slice:
		return "a list", false
	default:
		_, keys := keysOf(v.Type())
		return "keys with values, such as {" + strings.Join(keys[:min(len(keys), 2)], ": ..., ") + ": ...}", false
	}
}
