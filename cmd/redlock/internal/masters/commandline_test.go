package masters

import (
	"context"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/urfave/cli/v3"

	"github.com/quorumlock/redlock/cmd/redlock/internal/input"
)

func TestACommandLineRepeatsThePrefixAndTheConnectionFlags(t *testing.T) {
	t.Setenv("REDLOCK_PREFIX", "env:")
	t.Setenv("REDLOCK_CA", "ca.pem")
	for want, flags := range map[string][]string{
		`-prefix 'env:'`: {"-owner", "admin", "-q"},
		`-prefix ''`:     {"-prefix", ""},
		`-nodes 'a:1' -nodes 'b:1' -prefix 'p:' -node-timeout '1s'`:                  {"-node-timeout", "1s", "-nodes", "a:1", "-nodes", "b:1", "-prefix", "p:"},
		`-nodes "${NODES:?set it to the value of -nodes}" -prefix 'env:'`:            {"-nodes", "a:1", "-nodes", "redis://:secret@b:1"},
		`-nodes-file '/etc/nodes' -prefix 'env:'`:                                    {"-nodes-file", "/etc/nodes"},
		`-nodes-file "${NODES_FILE:?set it to the value of -nodes-file}" -prefix ''`: {"-nodes-file", "/dev/fd/63", "-prefix", ""},
	} {
		s := &Settings{files: files{streams: map[string]string{"/dev/fd/63": "a:1"}}}
		c := &cli.Command{Flags: s.Flags(), Action: func(_ context.Context, c *cli.Command) error { return input.Parse(c) }}
		require.NoError(t, c.Run(context.Background(), append([]string{"redlock"}, flags...)))
		assert.Equal(t, "redlock forget 'job' -yes "+want, s.CommandLine("forget", "job", "-yes"))
	}
}
