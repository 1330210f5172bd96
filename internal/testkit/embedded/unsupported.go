package embedded

import (
	"regexp"
	"slices"
	"strings"
)

// OnUnsupported makes n call the report function whenever a client uses a Redis feature that n
// lacks. A feature is optional if the client may work without it. The function must not block or
// use n. OnUnsupported is not a method because a public package aliases Node.
func OnUnsupported(n *Node, report func(feature string, optional bool)) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.report = report
}

var (
	// These patterns match miniredis's error replies.
	missingCommand    = regexp.MustCompile("^-(ERR unknown command `|(ERR )?'X.*' not supported)")
	missingSubcommand = regexp.MustCompile(`^-ERR unknown subcommand '([\w-]{1,32})'\. Try (\w+) HELP`)
	missingOption     = regexp.MustCompile(`^-ERR (syntax error|wrong number of arguments|unsupported condition)`)
	missingLibrary    = regexp.MustCompile(`^-ERR Error compiling .* nonexistent global variable '(bit|cmsgpack|struct)'`)
	panicInScript     = regexp.MustCompile(`^-ERR Error compiling .*(runtime error:|interface conversion:|type not handled)`)

	// missingLua matches unsupported features in the source of a script. The reply would not show
	// them, because most of them fail silently.
	missingLua = regexp.MustCompile(`^#!|\b(redis|server)\.(REDIS_VERSION|setresp\(3\)|acl_check_cmd\()|\bcjson\.(new|null|(en|de)code_\w{1,32})`)

	// probe matches the commands that clients try when they connect, and can do without.
	probe = regexp.MustCompile(`^(CLIENT (CAPA|ID|MAINT_NOTIFICATIONS|NO-EVICT|NO-TOUCH|SETINFO)|CONFIG GET|SENTINEL)$`)

	commandName = regexp.MustCompile(`^((ACL|CONFIG|FUNCTION|SCRIPT|XGROUP|XINFO) )?[\w.-]{1,32}`)
	comparison  = regexp.MustCompile(`^(?i)IFD?(EQ|NE)$`) // options of SET and DELEX in Redis 8.4
)

// nameOf returns the name of a command without its arguments, which may be secret.
func nameOf(command []string) string {
	return commandName.FindString(strings.ToUpper(strings.Join(command[:min(2, len(command))], " ")))
}

// reportInline reports a command that is a line of words instead of an array.
func (n *Node) reportInline() {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.report != nil {
		n.report("inline commands", false)
	}
}

// reportLocked inspects a command and its reply, and reports any unsupported feature that the
// command uses.
func (n *Node) reportLocked(command []string, reply []byte, resp3 bool) {
	name, source := nameOf(command), ""
	switch {
	case name == "COMMAND", name == "INFO": // miniredis's replies are outdated or incomplete
		n.report(name, true)
		return
	case (name == "EVAL" || name == "EVAL_RO") && len(command) > 1:
		source = command[1]
	case name == "SCRIPT LOAD" && len(command) > 2:
		source = command[2]
	}
	if use := missingLua.FindString(source); use != "" {
		n.report("Lua's "+strings.TrimSuffix(use, "("), false)
	}
	if name != "EXEC" && (len(reply) == 0 || reply[0] != '-') {
		return
	}
	for line := range strings.Lines(string(reply)) { // EXEC has a reply for each queued command
		subcommand, library := missingSubcommand.FindStringSubmatch(line), missingLibrary.FindStringSubmatch(line)
		switch {
		case subcommand != nil:
			feature := strings.ToUpper(subcommand[2] + " " + subcommand[1])
			n.report(feature, probe.MatchString(feature))
		case library != nil:
			n.report("Lua's "+library[1]+" library", false)
		case panicInScript.MatchString(line):
			n.report("this use of "+name, false)
		case name == "EXEC", strings.HasPrefix(name, "EVAL"): // any other error may be a script's own
		case missingCommand.MatchString(line) && name != "":
			n.report(name, probe.MatchString(name))
		case missingOption.MatchString(line): // optional, because Redis may reject the command too
			n.report("an option of "+name, !slices.ContainsFunc(command, comparison.MatchString))
		case resp3 && strings.HasPrefix(line, "-ERR Can't execute"):
			n.report("commands on a subscribed RESP3 connection", false)
		}
	}
}
