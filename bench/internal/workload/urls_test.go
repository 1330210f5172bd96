package workload_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/bench/internal/workload"
	"github.com/quorumlock/redlock/internal/testbed/process"
	"github.com/quorumlock/redlock/internal/tools/userinput"
)

func TestTheCAFileIsReadAsInTheRedlockCommand(t *testing.T) {
	authority, err := process.NewAuthority(t.TempDir())
	require.NoError(t, err)
	pem := string(authority.PEM)

	file := filepath.Join(t.TempDir(), "ca.pem")
	t.Setenv("REDLOCK_CA", `"`+file+"\"\r") // as an env file from Windows leaves the value
	parse := func(content string) (*workload.Config, error) {
		require.NoError(t, os.WriteFile(file, []byte(content), 0o600))
		c := new(workload.Config)
		require.NoError(t, c.Flags().Set("urls", "redis://a:1,rediss://b:2"))
		return c, c.Complete() // does not connect
	}

	for encoding, content := range map[string]string{
		"UTF-8 with a BOM": "\ufeff" + pem,
		"UTF-16LE":         "\xff\xfe" + strings.Join(strings.Split(pem, ""), "\x00") + "\x00",
	} {
		c, err := parse(content)
		require.NoError(t, err, encoding)
		assert.True(t, authority.Client().RootCAs.Equal(c.Servers[1].TLSConfig.RootCAs), encoding)
	}

	_, err = parse(pem + strings.Repeat("\n", userinput.MaxFileSize))
	assert.ErrorContains(t, err, "limit of 1 MiB")
}
