package strictyaml

import (
	"cmp"
	"fmt"
	"io"
	"reflect"
	"regexp"
	"strconv"
	"strings"
)

// Encode writes the struct v as YAML. Decoding the output into a zero T with [Decode] gives a value
// equal to v, provided that its strings are valid UTF-8. Encode omits zero values, including nil
// slices.
func Encode[T any](w io.Writer, v *T) error {
	text := strings.Join(pairs(reflect.ValueOf(v).Elem(), true), "\n")
	_, err := fmt.Fprintln(w, cmp.Or(text, "{}"))
	return err
}

// pairs formats the nonzero fields of a struct. In block style, each item of a list has its own
// line.
func pairs(v reflect.Value, block bool) (list []string) {
	fields, keys := keysOf(v.Type())
	for i, field := range fields {
		switch value := v.FieldByIndex(field.Index); {
		case block && value.Kind() == reflect.Slice && value.Len() > 0:
			list = append(list, keys[i]+":\n  - "+strings.Join(items(value), "\n  - "))
		case !value.IsZero():
			list = append(list, keys[i]+": "+flow(value))
		}
	}
	return list
}

func items(v reflect.Value) (list []string) {
	for _, item := range v.Seq2() {
		list = append(list, flow(item))
	}
	return list
}

// plain matches strings that need no quotes, except for "null".
var plain = regexp.MustCompile(`^\w[\w.-]*( [\w.-]+)*$`)

// flow formats v on one line, in YAML flow style. It does not use the YAML library, which would
// leave Unicode bidirectional overrides unescaped.
func flow(v reflect.Value) string {
	switch {
	case v.Kind() == reflect.Struct:
		return "{" + strings.Join(pairs(v, false), ", ") + "}"
	case v.Kind() == reflect.Slice:
		return "[" + strings.Join(items(v), ", ") + "]"
	case v.Kind() == reflect.String && (!plain.MatchString(v.String()) || strings.EqualFold(v.String(), "null")):
		return strconv.Quote(v.String())
	}
	return fmt.Sprint(v)
}
