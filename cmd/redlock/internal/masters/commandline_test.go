package masters

import (
	"context"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/urfave/cli/v3"

	"github.com/quorumlock/redlock/cmd/redlock/internal/input"
)

func TestACommandLineRepeatsTheConnectionSettings(t *testing.T) {
	for _, test := range []struct {
		env   map[string]string
		flags []string
		want  string
	}{
		{
			env:   map[string]string{"REDLOCK_PREFIX": "env:"},
			flags: []string{"-owner", "admin", "-q"},
			want:  `-prefix 'env:'`,
		},
		{
			env:   map[string]string{"REDLOCK_PREFIX": "env:"},
			flags: []string{"-prefix", ""},
			want:  `-prefix ''`,
		},
		{
			flags: []string{"-node-timeout", "1s", "-nodes", "a:1", "-nodes", "b:1", "-prefix", "p:"},
			want:  `-nodes 'a:1' -nodes 'b:1' -prefix 'p:' -node-timeout '1s'`,
		},
		{
			env:  map[string]string{"REDLOCK_RETRY_FOR": "2s"},
			want: `-retry-for '2s'`,
		},
		{
			flags: []string{"-retry-for", "0"},
			want:  `-retry-for '0'`,
		},
		{
			flags: []string{"-nodes", "a:1", "-nodes", "redis://:secret@b:1"},
			want:  `-nodes "${NODES:?set it to the value of -nodes}"`,
		},
		{
			flags: []string{"-nodes-file", "/dev/fd/63"},
			want:  `-nodes-file "${NODES_FILE:?set it to the value of -nodes-file}"`,
		},
		{
			env:  map[string]string{"REDLOCK_NODES_FILE": "staging", "REDLOCK_CA": "ca.pem"},
			want: `-nodes-file 'staging' -ca 'ca.pem'`,
		},
		{
			env:   map[string]string{"REDLOCK_NODES": "production:1"},
			flags: []string{"-nodes-file", "staging"},
			want:  `-nodes-file 'staging'`,
		},
		{
			env:   map[string]string{"REDLOCK_NODES_FILE": "production"},
			flags: []string{"-nodes", "staging:1"},
			want:  `-nodes 'staging:1'`,
		},
		{
			env:  map[string]string{"REDLOCK_NODES": "redis://:secret@b:1", "REDLOCK_PREFIX": "env:"},
			want: `-prefix 'env:'`,
		},
	} {
		t.Run(test.want, func(t *testing.T) {
			for name, value := range test.env {
				t.Setenv(name, value)
			}
			s := &Settings{files: files{streams: map[string]string{"/dev/fd/63": "a:1"}}}
			c := &cli.Command{Flags: s.Flags(), Action: func(_ context.Context, c *cli.Command) error { return input.Parse(c) }}
			require.NoError(t, c.Run(context.Background(), append([]string{"redlock"}, test.flags...)))

			assert.Equal(t, "redlock status 'job' -q "+test.want, s.CommandLine("status", "job", "-q"))
		})
	}
}
