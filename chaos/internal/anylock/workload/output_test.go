package workload

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestTheErrorOfACommandIsItsMessageAndNotASourceLocation(t *testing.T) {
	for language, test := range map[string]struct{ before, message, after string }{
		"Python": {before: "Traceback (most recent call last):\n  File \"a.py\", line 1\n    raise LockError\n", message: "LockError: no quorum"},
		"Ruby":   {message: "a.rb:1:in `lock': no quorum (Lock::Failed)", after: "\tfrom errors.rb:2:in `<main>'\n"},
		"PHP":    {message: "PHP Fatal error:  Uncaught Exception: no quorum in a.php:1", after: "Stack trace:\n#0 Error.php(2): f()\n#1 {main}\n  thrown in a.php on line 1\n"},
		"Node":   {before: "a.js:1\nthrow e\n^\n\n", message: "Error: no quorum", after: "    at lock (a.js:1:7)\n\nNode.js v20.0.0\n"},
		"sh":     {before: "locking\n", message: "no quorum"},
	} {
		assert.Equal(t, test.message, errorLine(test.before+test.message+"\n"+test.after), language)
	}
}

func TestALongOutputKeepsWholeLinesOfItsStartAndEnd(t *testing.T) {
	var o output
	for i := range 100_000 {
		fmt.Fprintf(&o, "line %05d\n", i)
	}

	text := o.String()
	assert.Less(t, len(text), 300<<10)
	assert.True(t, strings.HasPrefix(text, "line 00000\n"))
	assert.Regexp(t, `\nline \d{5}\n\[\.\.\.\]\nline \d{5}\n`, text)
	assert.Contains(t, lastLines(text), "line 99999")
}
