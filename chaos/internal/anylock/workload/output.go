package workload

import (
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/quorumlock/redlock/chaos/internal/engine/humanize"
)

// How much of a client's output is kept, in bytes.
const (
	maxHead = 256 << 10
	maxTail = 16 << 10
)

// An output keeps the start and the end of what a program prints. It is safe for concurrent use.
type output struct {
	mu        sync.Mutex
	head      []byte // guarded by mu
	tail      []byte // the last bytes that did not fit into head; guarded by mu
	truncated bool   // bytes are missing between head and tail; guarded by mu
}

func (o *output) Write(p []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()

	fits := min(len(p), maxHead-len(o.head))
	o.head = append(o.head, p[:fits]...)
	o.tail = append(o.tail, p[fits:]...)
	if excess := len(o.tail) - maxTail; excess > 0 {
		o.tail = o.tail[excess:]
		o.truncated = true
	}
	return len(p), nil
}

func (o *output) String() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	if !o.truncated {
		return string(o.head) + string(o.tail)
	}

	// A partial line could have a part of a password, which Redact would not recognize.
	head := string(o.head)
	head = head[:strings.LastIndexByte(head, '\n')+1]
	_, tail, _ := strings.Cut(string(o.tail), "\n")
	return head + "[...]\n" + tail
}

// lastLines formats the end of a program's output for an error message. It returns "" for no output.
func lastLines(text string) string {
	const maxLines, maxLength = 25, 200
	lines := slices.Compact(slices.Collect(strings.Lines(text)))
	if len(lines) == 0 {
		return ""
	}

	var b strings.Builder
	b.WriteString("\nIts output ends with:")
	for _, line := range lines[max(len(lines)-maxLines, 0):] {
		b.WriteString("\n  " + humanize.Shortened(strings.TrimRight(humanize.Clean(line), " "), maxLength))
	}
	return b.String()
}

// namesError matches a line that names an error. The frames of a stack trace are indented or numbered.
var namesError = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`(?i)^([^\s#].*)?(error|exception|panic)`)
})

// errorLine returns the last line of a program's error output that names an error, or else the last line
// that is not indented. Languages differ in whether the message comes before or after its stack trace.
func errorLine(text string) string {
	var fallback string
	for _, line := range slices.Backward(strings.Split(strings.TrimSpace(text), "\n")) {
		trimmed := strings.TrimSpace(line)
		if namesError().MatchString(line) {
			return trimmed
		}
		if fallback == "" && strings.HasPrefix(line, trimmed) {
			fallback = trimmed
		}
	}
	return fallback
}
