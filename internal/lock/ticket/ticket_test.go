package ticket_test

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/internal/lock/ticket"
	"github.com/quorumlock/redlock/internal/lock/token"
)

var example = ticket.Ticket{
	Prefix: "locks:", Name: "export", Value: token.Value(strings.Repeat("0123456789", 4) + "/web-1:7"), Life: 30302 * time.Millisecond,
}

// Tickets wait in message queues during an upgrade, so this text must remain readable.
const exampleText = "redlock1.bG9ja3M6.ZXhwb3J0.MDEyMzQ1Njc4OTAxMjM0NTY3ODkwMTIzNDU2Nzg5MDEyMzQ1Njc4OS93ZWItMTo3.30302.f85652b8"

func TestVersionOneIsStable(t *testing.T) {
	assert.Equal(t, exampleText, example.Encode())
	parsed, err := ticket.Parse(" " + exampleText + "\r\n")
	require.NoError(t, err)
	assert.Equal(t, example, parsed)
}

func TestEveryTruncationAndChangedByteIsRejected(t *testing.T) {
	for i := range len(exampleText) {
		_, err := ticket.Parse(exampleText[:i])
		require.Error(t, err, "cut at %d", i)
		for b := range 256 {
			if changed := exampleText[:i] + string([]byte{byte(b)}) + exampleText[i+1:]; changed != exampleText {
				_, err := ticket.Parse(changed)
				require.Error(t, err, "%q", changed)
			}
		}
	}
}

func TestErrorsNameTheCause(t *testing.T) {
	encode := func(change func(*ticket.Ticket)) string {
		changed := example
		change(&changed)
		return changed.Encode()
	}
	for text, want := range map[string]string{
		"\n":                          "empty",
		example.Value.Token():         "not a ticket",
		`"` + exampleText + `"`:       "not a ticket",
		"redlock2." + exampleText[9:]: "version 2",
		exampleText[:40]:              "truncated or damaged",
		exampleText + exampleText:     "truncated or damaged",

		encode(func(t *ticket.Ticket) { t.Value = "short" }):   "damaged",
		encode(func(t *ticket.Ticket) { t.Life = 0 }):          "damaged",
		encode(func(t *ticket.Ticket) { t.Life = -time.Hour }): "damaged",
	} {
		_, err := ticket.Parse(text)
		assert.ErrorContains(t, err, want, "%q", text)
	}
}

func FuzzParse(f *testing.F) {
	f.Add(exampleText)
	f.Add("redlock1.....")
	f.Add("redlock1....9223372036854775807.00000000")
	f.Fuzz(func(t *testing.T, text string) {
		parsed, err := ticket.Parse(text)
		if err != nil {
			return
		}
		require.Equal(t, strings.TrimSpace(text), parsed.Encode())
		require.True(t, parsed.Value.Valid())
		require.Positive(t, parsed.Life)
		require.LessOrEqual(t, parsed.Life, ticket.MaxLife)
	})
}

// Random text almost never has a valid checksum, so this target starts from the fields.
func FuzzRoundTrip(f *testing.F) {
	f.Add("", "a.b c\x00\xff", "host:1 (finished)", int64(1))
	f.Fuzz(func(t *testing.T, prefix, name, owner string, life int64) {
		in := ticket.Ticket{Prefix: prefix, Name: name, Value: token.New(owner), Life: time.Duration(life)}
		text := in.Encode()
		require.Regexp(t, `^[\w.-]+$`, text)
		out, err := ticket.Parse(text)
		if life <= 0 {
			require.Error(t, err)
			return
		}
		require.NoError(t, err)
		require.InDelta(t, min(in.Life, ticket.MaxLife), out.Life, float64(time.Millisecond+time.Microsecond))
		out.Life = in.Life
		require.Equal(t, in, out)
	})
}
