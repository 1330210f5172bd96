package explain

import (
	"bytes"
	"crypto/sha1" //nolint:gosec // Redis identifies a script by its SHA-1 digest
	"fmt"
	"regexp"
	"slices"
	"sort"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/humanize"
	"github.com/quorumlock/redlock/internal/testbed/proxy"
)

// The size limits of a transcript. Texts are measured in characters.
const (
	maxCommands = 3_000_000 // about 250 MB, and more than an hour of a shipped scenario
	maxArgument = 48
	maxRequest  = 200
	maxReply    = 60
	maxScript   = 3000
	maxKeys     = 16 // the number of distinct keys that Inspect reads
)

// omitted lists the commands that are not recorded, because they can contain credentials or only
// maintain a connection.
var omitted = []string{"ACL", "AUTH", "CLIENT", "COMMAND", "CONFIG", "HELLO", "MIGRATE", "PING", "QUIT", "SCRIPT", "SELECT", "SENTINEL"}

// A Transcript records the commands that pass through the proxies. Set its exported fields before
// the first command. It is safe for concurrent use.
type Transcript struct {
	Now    func() time.Duration // the clock of the history
	Redact func(string) string  // removes credentials from a text

	mu          sync.Mutex
	commands    []*command         // in the order of their field sent; guarded by mu
	scripts     map[string]*script // by digest; guarded by mu
	keys        []string           // the first keys that clients have written; guarded by mu
	inspections []inspection       // guarded by mu
}

type command struct {
	*request
	client, node int
	sent         time.Duration
	at           time.Duration // when the server replied; equal to sent if it has not replied
	reply        string        // ends with the fault in parentheses, if there is a fault
	fault        proxy.Kind    // the fault that hit the command or its reply, or ""
	executed     bool          // the server replied, whether or not the reply reached the client
	failed       bool          // the server replied with an error
}

// result returns the server's reply without the fault.
func (c *command) result() string { return strings.TrimSuffix(c.reply, " ("+string(c.fault)+")") }

// A request is the text of a command. Consecutive identical commands share one request.
type request struct {
	name   string
	script *script // nil unless the command runs a script
	args   string  // the arguments after the name and the script
	key    string  // the first of those arguments
}

func (r *request) hasArgument(text string) bool {
	return strings.Contains(r.args, " "+text+" ") || strings.HasSuffix(r.args, " "+text)
}

// A script is a Lua script. Its source is empty if the servers had it cached before the run.
type script struct {
	number int
	source string
	calls  []string // the commands that the source calls
}

// Add records a command that a client sends to a node, and returns a function that records the
// result, as [proxy.Proxy.Observe] describes. It returns nil for a command that is not recorded.
func (t *Transcript) Add(client, node int, args []string) func(reply []byte, fault proxy.Kind) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.commands) == maxCommands {
		return nil
	}
	r := t.parseLocked(args)
	if slices.Contains(omitted, r.name) {
		return nil
	}
	if n := len(t.commands); n > 0 && *t.commands[n-1].request == *r {
		r = t.commands[n-1].request
	}
	t.noteKeysLocked(r, args)
	now := t.Now()
	c := &command{request: r, client: client, node: node, sent: now, at: now, reply: "(no reply seen)"}
	t.commands = append(t.commands, c)
	return func(reply []byte, fault proxy.Kind) {
		text := humanize.Shortened(humanize.Clean(replyText(t.Redact(string(reply)))), maxReply)
		if fault != "" {
			text = strings.TrimSpace(text + " (" + string(fault) + ")")
		}
		t.mu.Lock()
		defer t.mu.Unlock()
		c.reply, c.fault = text, fault
		if reply != nil {
			c.at, c.executed, c.failed = t.Now(), true, bytes.HasPrefix(reply, []byte("-"))
		}
	}
}

// noteKeysLocked remembers the keys of a command that can store a lock.
func (t *Transcript) noteKeysLocked(r *request, args []string) {
	var keys []string
	switch {
	case r.script != nil:
		count, _ := strconv.Atoi(args[2])
		keys = args[3:][:min(max(count, 0), len(args)-3)]
	case strings.HasPrefix(r.name, "SET") && len(args) > 1:
		keys = args[1:2]
	}

	for _, key := range keys {
		if len(t.keys) < maxKeys && !slices.Contains(t.keys, key) {
			t.keys = append(t.keys, key)
		}
	}
}

// sentLocked returns the commands that clients sent during s.
func (t *Transcript) sentLocked(s history.Span) []*command {
	first := sort.Search(len(t.commands), func(i int) bool { return t.commands[i].sent >= s.From })
	end := sort.Search(len(t.commands), func(i int) bool { return t.commands[i].sent > s.To })
	return t.commands[first:max(first, end)]
}

// sentByLocked returns the commands that one client sent during s.
func (t *Transcript) sentByLocked(client int, s history.Span) []*command {
	return slices.DeleteFunc(slices.Clone(t.sentLocked(s)), func(c *command) bool { return c.client != client })
}

// parseLocked returns the request for a command, and notes any script in it.
func (t *Transcript) parseLocked(args []string) *request {
	r := &request{name: strings.ToUpper(t.argumentText(args[0]))}
	switch args = args[1:]; {
	case r.name == "SCRIPT" && len(args) == 2 && strings.EqualFold(args[0], "LOAD"):
		t.learnLocked(args[1])
	case strings.HasPrefix(r.name, "EVALSHA") && len(args) > 1:
		r.script, args = t.scriptLocked(strings.ToLower(args[0])), args[2:] // omits the number of keys
	case strings.HasPrefix(r.name, "EVAL") && len(args) > 1:
		r.script, args = t.learnLocked(args[0]), args[2:]
	}
	if len(args) > 0 {
		r.key = t.argumentText(args[0])
	}
	for _, arg := range args[:min(len(args), maxRequest)] {
		r.args += " " + t.argumentText(arg)
	}
	r.args = humanize.Shortened(r.args, maxRequest)
	return r
}

func (t *Transcript) argumentText(arg string) string {
	if arg == "" {
		return `""`
	}
	return humanize.Clean(humanize.Shortened(t.Redact(arg), maxArgument))
}

func (t *Transcript) scriptLocked(digest string) *script {
	if t.scripts == nil {
		t.scripts = map[string]*script{}
	}
	if t.scripts[digest] == nil {
		t.scripts[digest] = &script{number: len(t.scripts) + 1}
	}
	return t.scripts[digest]
}

var redisCall = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`\.p?call\s*\(\s*['"](\w{1,20})`) })

// learnLocked stores a script's source under its digest, and returns the script.
func (t *Transcript) learnLocked(source string) *script {
	s := t.scriptLocked(fmt.Sprintf("%x", sha1.Sum([]byte(source)))) //nolint:gosec // Redis identifies scripts by SHA-1
	if s.source != "" {
		return s
	}
	source = t.Redact(source)
	for line := range strings.Lines(humanize.Shortened(strings.Trim(source, "\r\n"), maxScript)) {
		s.source += strings.TrimRight(humanize.Clean(line), " ") + "\n"
	}
	for _, match := range redisCall().FindAllStringSubmatch(source, 50) {
		if name := strings.ToUpper(match[1]); !slices.Contains(s.calls, name) {
			s.calls = append(s.calls, name)
		}
	}
	return s
}

// String returns a label such as "script 2 (GET, DEL)".
func (s *script) String() string {
	if len(s.calls) == 0 {
		return fmt.Sprintf("script %d", s.number)
	}
	return fmt.Sprintf("script %d (%s)", s.number, strings.Join(s.calls, ", "))
}

// label returns the request's script, or else its name.
func (r *request) label() string {
	if r.script == nil {
		return r.name
	}
	return r.script.String()
}

func (r *request) String() string {
	if r.script == nil {
		return r.name + r.args
	}
	return r.name + " " + r.script.String() + r.args
}

// replyText returns the values in a RESP reply, separated by spaces.
func replyText(raw string) string {
	var values []string
	isBulk := false // the line is the content of a bulk string
	for line := range strings.SplitSeq(raw, "\r\n") {
		switch {
		case isBulk:
			values, isBulk = append(values, line), false
		case line == "$-1", line == "*-1", line == "_":
			values = append(values, "nil")
		case line == "*0", line == "$0":
			values = append(values, "empty")
		case line == "", strings.ContainsAny(line[:1], "*%~|"): // the header of an aggregate
		case strings.ContainsAny(line[:1], "$=!"):
			isBulk = true
		default:
			values = append(values, line[1:])
		}
	}
	return strings.Join(values, " ")
}
