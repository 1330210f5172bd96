package strictyaml

import (
	"math"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"go.yaml.in/yaml/v4"

	"github.com/quorumlock/redlock/internal/tools/duration"
)

// decodeScalar sets v if n is a valid scalar for it, and describes the values that v accepts. It
// parses integers itself, because the YAML library would truncate 2.5 to an integer and read 010 as
// octal.
func (f *File) decodeScalar(path string, n *yaml.Node, v reflect.Value) (want string, ok bool) {
	switch {
	case v.Type() == reflect.TypeFor[time.Duration]():
		return "a duration with a unit, such as 500ms or 2s", f.setDuration(v, n.Value)
	case v.CanInt():
		integer, err := strconv.ParseInt(strings.TrimSuffix(n.Value, ".0"), 10, 64)
		if err == nil {
			v.SetInt(integer)
		}
		return "a whole number", err == nil
	case v.CanFloat():
		number, err := strconv.ParseFloat(n.Value, 64) // the YAML library rejects a number in quotes
		v.SetFloat(number)
		return "a number", (n.Decode(v.Addr().Interface()) == nil || err == nil) && !math.IsNaN(v.Float()) && !math.IsInf(v.Float(), 0)
	case v.Kind() == reflect.Bool:
		return "true or false", n.Decode(v.Addr().Interface()) == nil
	case v.Kind() == reflect.String:
		v.SetString(n.Value)
		return "a single value", true
	case v.Kind() == reflect.Slice:
		return "a list", false
	}
	_, keys := keysOf(v.Type())
	if slices.Equal(keys, []string{"min", "max"}) {
		f.lines[path+".min"], f.lines[path+".max"] = n.Line, n.Line
		least, most := Range(n.Value)
		return "a duration or a range, such as 1s or 100ms-500ms", f.setDuration(v.Field(0), least) && f.setDuration(v.Field(1), most)
	}
	return "keys with values, such as {" + strings.Join(keys[:min(len(keys), 2)], ": ..., ") + ": ...}", false
}

// setDuration sets v if text is a duration. It ignores all spaces, as in "1 500 ms".
func (f *File) setDuration(v reflect.Value, text string) bool {
	d, err := duration.ParseSigned(strings.ReplaceAll(text, " ", ""))
	if integer, notInteger := strconv.ParseInt(text, 10, 64); f.Nanoseconds && notInteger == nil {
		d, err = time.Duration(integer), nil
	}
	if err == nil {
		v.SetInt(int64(d))
	}
	return err == nil
}

var (
	rangeEnds  = regexp.MustCompile(`^(.+?)\s*(?:\p{Pd}|\.{2,}|…|(?i:to))\s*(.+)$`)
	sharedUnit = regexp.MustCompile(`^[\d.]+-[\d.]+\s*(\pL+)$`)
)

// Range splits a range such as "1-3", "1s to 2s", "1..3" or "100-500ms" into its ends. In the last
// form, the unit applies to both ends. If text is not a range, Range returns it as both ends.
func Range(text string) (first, last string) {
	ends := rangeEnds.FindStringSubmatch(text)
	if ends == nil {
		return text, text
	}
	if unit := sharedUnit.FindStringSubmatch(ends[1] + "-" + ends[2]); unit != nil {
		return ends[1] + unit[1], ends[2]
	}
	return ends[1], ends[2]
}
