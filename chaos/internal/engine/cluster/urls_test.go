package cluster

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/internal/testbed/process"
	"github.com/quorumlock/redlock/internal/tools/userinput"
)

func TestTheCAFileIsReadAsInTheRedlockCommand(t *testing.T) {
	authority, err := process.NewAuthority(t.TempDir())
	require.NoError(t, err)
	pem := string(authority.PEM)

	file := filepath.Join(t.TempDir(), "ca.pem")
	t.Setenv("REDLOCK_CA", file)
	parse := func(content string) ([]Master, error) {
		require.NoError(t, os.WriteFile(file, []byte(content), 0o600))
		return Masters([]string{"rediss://a:1"}) // does not connect
	}

	for encoding, content := range map[string]string{
		"UTF-8 with a BOM": "\ufeff" + pem,
		"UTF-16BE":         "\xfe\xff\x00" + strings.Join(strings.Split(pem, ""), "\x00"),
	} {
		masters, err := parse(content)
		require.NoError(t, err, encoding)
		assert.True(t, authority.Client().RootCAs.Equal(masters[0].options.TLSConfig.RootCAs), encoding)
	}

	_, err = parse(pem + strings.Repeat("\n", userinput.MaxFileSize))
	assert.ErrorContains(t, err, "limit of 1 MiB")
}
