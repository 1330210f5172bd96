package nodelist

import (
	"regexp"

	"github.com/redis/go-redis/v9"
)

// Logins returns the options that hold the credentials of a: those of its server or master, and then
// those of its Sentinels, if it has any.
func (a Address) Logins() []*redis.Options {
	if a.IsGroup() {
		return []*redis.Options{a.Options, a.SentinelOptions}
	}
	return []*redis.Options{a.Options}
}

// These patterns are greedy, because a password that is not percent-encoded may contain any character.
var (
	queryPassword = regexp.MustCompile(`(?is)(\?.*?password=).*`)
	userAndSecret = regexp.MustCompile(`(?s)(\w+://).*@|[^\s:]*:.*@`)
)

// Redact hides anything in text that looks like the credentials of a URL.
func Redact(text string) string {
	text = queryPassword.ReplaceAllString(text, "$1***") // first, because this password may contain an @
	return userAndSecret.ReplaceAllString(text, "$1***@")
}

// HasCredentials reports whether [Redact] would hide a part of text.
func HasCredentials(text string) bool {
	return queryPassword.MatchString(text) || userAndSecret.MatchString(text)
}
