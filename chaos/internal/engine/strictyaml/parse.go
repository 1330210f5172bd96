package strictyaml

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v4"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// maxReparsed limits the bytes that are parsed again after repairs, because each repair restarts
// the parser.
const maxReparsed = 16 * MaxSize

var (
	errSecondDocument = errors.New("the file continues after its first document; use one file for each")
	errSlashComment   = errors.New("comments start with #")

	jsonString   = regexp.MustCompile(`"(\\.|[^"\\])*"`)
	slashComment = regexp.MustCompile(`(?m)(^|\s)/[/*]`)
)

// parse returns the root node of a file's only document.
func parse(data []byte) (*yaml.Node, error) {
	text, err := toText(data)
	if err != nil {
		return nil, err
	}

	root, err := parseDocument(text)
	for reparsed := 0; err != nil && reparsed < maxReparsed; reparsed += len(text) {
		repaired, ok := repair(text, err)
		if !ok {
			break
		}
		text = repaired
		root, err = parseDocument(text)
	}
	if err != nil {
		return nil, explain(text, err)
	}
	return root, nil
}

// toText converts a file to UTF-8 without a byte order mark.
func toText(data []byte) (string, error) {
	if json.Valid(data) {
		data = requote(data)
	}

	isUTF16 := bytes.HasPrefix(data, []byte("\xff\xfe")) || bytes.HasPrefix(data, []byte("\xfe\xff"))
	if !isUTF16 {
		data = bytes.ToValidUTF8(data, []byte("\uFFFD"))             // for example, a comment in Windows-1252
		data = bytes.ReplaceAll(data, []byte("\u00A0"), []byte(" ")) // no-break spaces from a web page
	}
	data, _, err := transform.Bytes(unicode.BOMOverride(transform.Nop), data)
	return string(data), err
}

// requote rewrites the strings of valid JSON, because YAML has no surrogate pairs such as
// \ud83d\udd12.
func requote(data []byte) []byte {
	return jsonString.ReplaceAllFunc(data, func(quoted []byte) []byte {
		var s string
		_ = json.Unmarshal(quoted, &s) // cannot fail, because data is valid JSON
		return strconv.AppendQuote(nil, s)
	})
}

// parseDocument returns the root node of the first document. Only an empty document may follow.
func parseDocument(text string) (*yaml.Node, error) {
	documents := yaml.NewDecoder(strings.NewReader(text))
	var first, second yaml.Node
	if err := documents.Decode(&first); err != nil {
		return nil, err
	}

	err := documents.Decode(&second)
	if errors.Is(err, io.EOF) || (err == nil && second.Content[0].Tag == "!!null") {
		return first.Content[0], nil
	}
	return nil, errors.Join(errSecondDocument, err)
}

// explain returns the message for an error from parseDocument.
func explain(text string, err error) error {
	switch {
	case errors.Is(err, io.EOF):
		return errors.New("the file is empty")
	case errors.Is(err, errSecondDocument):
		return errSecondDocument
	}

	// The parser notices a missing quote, bracket or colon only on a later line.
	if syntax, ok := errors.AsType[*yaml.LoadError](err); ok {
		if start := syntax.ContextMark.Line; start > 0 && start < syntax.Mark.Line {
			err = fmt.Errorf("%w %s that starts on line %d", err, syntax.ContextMsg, start)
		}
	}

	switch {
	case slashComment.MatchString(text):
		return fmt.Errorf("%w; %w", err, errSlashComment)
	case strings.Contains(err.Error(), "cannot start any token"):
		return fmt.Errorf("%w; indent with spaces instead of tabs, and remove Markdown fences", err)
	case strings.Contains(err.Error(), "expected <document start>"):
		return fmt.Errorf("%w; %w", err, errSecondDocument)
	}
	return err
}
