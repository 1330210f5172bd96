package e2e_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// allStrings is a script that returns the values of all string keys, such as records.
const allStrings = `return cjson.encode(redis.call('MGET', 'lock', unpack(redis.call('KEYS', '*'))))`

func TestNoArgumentOfAJobIsReported(t *testing.T) {
	// The worker prints its process id when it is ready, and takes a moment to stop.
	const worker = `trap 'sleep 0.3; exit' TERM; echo $$; exec >/dev/null; while :; do sleep 0.01; done`
	leave := func(worker, then string) []string {
		return []string{"lock", "sh", "-c", `echo $(sh -c "$0" -pSECRET &); ` + then, worker, "-pSECRET"}
	}

	for name, c := range map[string]struct {
		args   []string
		status int
		leaves bool
		logs   string
	}{
		"a process is left":      {args: leave(worker, "true"), leaves: true, logs: "command=sh\n"},
		"it has renamed itself":  {args: leave(`printf 'dump:%s' $0 >/proc/self/comm; `+worker, "true"), leaves: true, logs: "command=dump\n"},
		"it is stopped":          {args: leave(worker, "false"), status: 1, logs: "command=sh\n"},
		"the job is one word":    {args: []string{"lock", "mysqldump -pSECRET"}, status: 127, logs: "mysqldump"},
		"a variable comes first": {args: []string{"lock", "PGPASSWORD=SECRET", "pg_dump"}, status: 127, logs: "with env"},
		"the name is missing":    {args: []string{"mysqldump", "-pSECRET"}, status: 64, logs: "mysqldump"},
	} {
		t.Run(name, func(t *testing.T) {
			masters := start(t)
			result, metrics := filepath.Join(t.TempDir(), "result"), filepath.Join(t.TempDir(), "metrics")
			flags := []string{"once", "-v", "-period", "day", "-skew", "0", "-keep-failed", "-grace", "50ms", "-result", result, "-metrics-file", metrics}
			job := masters.command(t, slices.Concat(flags, c.args)...)

			assert.Equal(t, c.status, job.run())

			assert.Contains(t, job.errors(), c.logs)
			if c.leaves {
				assert.Contains(t, read(t, result), `"pid": `+job.firstPid())
			}

			stored, err := masters[0].Do("EVAL", allStrings, "0")
			require.NoError(t, err)
			assert.NotContains(t, job.errors()+read(t, result)+read(t, metrics)+fmt.Sprintf("%s", stored), "SECRET")
		})
	}
}

func TestTheResultFileStaysPrivateAndTheMetricsFilePublic(t *testing.T) {
	masters := start(t)
	for _, c := range []struct {
		umask, result string
		want          os.FileMode
	}{
		{umask: "022", result: filepath.Join(t.TempDir(), "new"), want: 0o644},
		{umask: "077", result: filepath.Join(t.TempDir(), "new"), want: 0o600},
		{umask: "022", result: writeFile(t, "a private file"), want: 0o600},
	} {
		metrics := writeFile(t, "")
		job := masters.command(t, "run", "-result", c.result, "-metrics-file", metrics, "lock", "true")
		job.under("sh", "-c", `umask $0; exec "$@"`, c.umask)
		require.Zero(t, job.run())

		for file, mode := range map[string]os.FileMode{c.result: c.want, metrics: 0o644} {
			info, err := os.Stat(file)
			require.NoError(t, err)
			assert.Equal(t, mode, info.Mode(), "%s with umask %s", file, c.umask)
		}
	}
}
