package input_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/urfave/cli/v3"

	"github.com/quorumlock/redlock/cmd/redlock/internal/exit"
	"github.com/quorumlock/redlock/cmd/redlock/internal/input"
)

type settings struct {
	ttl          time.Duration
	fencing      bool
	status       int
	log          string
	file, prefix string
}

func parse(args ...string) (s settings, err error) {
	s.ttl = time.Second
	c := &cli.Command{
		Flags: []cli.Flag{
			input.Duration(&s.ttl, input.Spec{Name: "ttl", Env: "TEST_TTL"}),
			input.Bool(&s.fencing, input.Spec{Name: "fencing", Env: "TEST_FENCING"}),
			input.Int(&s.status, 0, 255, input.Spec{Name: "status", Env: "TEST_STATUS"}),
			input.Choice(&s.log, []string{"text", "json"}, input.Spec{Name: "log", Env: "TEST_LOG"}),
			input.String(&s.file, input.Spec{Name: "file", Env: "TEST_FILE"}),
			input.Verbatim(&s.prefix, input.CheckPrefix, input.Spec{Name: "prefix", Env: "TEST_PREFIX"}),
		},
		Action: func(_ context.Context, c *cli.Command) error { return input.Parse(c) },
	}
	err = c.Run(context.Background(), append([]string{"test"}, args...))
	return s, err
}

func TestVariablesFromEnvFilesEqualCleanOnes(t *testing.T) {
	want := settings{ttl: time.Minute, fencing: true, status: 3, log: "json", file: "/etc/a b"}
	for _, form := range []string{"%", "%\r", " % ", `"%"`, "'%'\r", "\ufeff%", "%\u00a0\n"} {
		for name, value := range map[string]string{"TTL": "1m", "FENCING": "Yes", "STATUS": "3", "LOG": "JSON", "FILE": "/etc/a b"} {
			t.Setenv("TEST_"+name, strings.Replace(form, "%", value, 1))
		}
		got, err := parse()
		require.NoError(t, err, "%q", form)
		assert.Equal(t, want, got, "%q", form)
	}
	t.Setenv("TEST_TTL", `"1m"  # one minute`)
	got, err := parse()
	require.NoError(t, err)
	assert.Equal(t, want, got)
}

func TestEmptyVariablesKeepTheDefaults(t *testing.T) {
	for _, empty := range []string{"", "\r", `""`} {
		for _, name := range []string{"TTL", "FENCING", "STATUS", "LOG", "FILE"} {
			t.Setenv("TEST_"+name, empty)
		}
		got, err := parse()
		require.NoError(t, err)
		assert.Equal(t, settings{ttl: time.Second, log: "text"}, got)
		assert.False(t, input.Duration(new(time.Duration), input.Spec{Env: "TEST_TTL"}).IsSet())
	}
}

func TestTheLastFlagOverridesEarlierFlagsAndTheEnvironment(t *testing.T) {
	t.Setenv("TEST_TTL", "not even valid")
	t.Setenv("TEST_FENCING", "true")
	t.Setenv("TEST_PREFIX", "locks:")
	got, err := parse("-ttl", "2s", "--ttl=3s", "-fencing=false", "-prefix", "")
	require.NoError(t, err)
	assert.Equal(t, settings{ttl: 3 * time.Second, log: "text"}, got)
}

func TestErrorsNameTheSourceAndHidePasswords(t *testing.T) {
	for _, name := range []string{"ttl", "fencing", "status", "log", "prefix"} {
		const misplaced = "redis://:hunter2@a:6379\r"
		_, err := parse("-" + name + "=" + misplaced)
		require.ErrorContains(t, err, "-"+name+`: "redis://***@a:6379`)
		assert.Equal(t, exit.Usage, exit.CodeOf(err))

		variable := "TEST_" + strings.ToUpper(name)
		t.Setenv(variable, misplaced)
		_, err = parse()
		require.ErrorContains(t, err, variable+`: "redis://***@a:6379`)
		t.Setenv(variable, "")
	}
}

func TestFlagsAfterAnInvalidOneAreStillParsed(t *testing.T) {
	got, err := parse("-ttl", "30", "-status", "256", "-file", "result.json")
	require.ErrorContains(t, err, "-ttl")
	assert.Equal(t, "result.json", got.file)
}

func TestPrefixesThatWouldSelectADifferentLockAreRejected(t *testing.T) {
	for prefix, want := range map[string]string{
		"locks:\r":       "contains a carriage return (U+000D)",
		"\r":             "LF line endings",
		"locks:\n":       "a newline",
		"a\x1bb":         "an invisible character (U+001B)",
		"locks: ":        "ends with a space",
		"\ufefflocks:":   "starts with a byte order mark",
		"locks:\u200b":   "ends with a zero-width space",
		`"locks:"`:       "includes its quotes",
		"locks: # night": "includes a comment",
	} {
		t.Setenv("TEST_PREFIX", prefix)
		_, err := parse()
		assert.ErrorContains(t, err, want)
	}
	for _, prefix := range []string{"", "locks:", "my app:", "{größe}#", `"a":`} {
		got, err := parse("-prefix", prefix)
		require.NoError(t, err)
		assert.Equal(t, prefix, got.prefix)
	}
}
