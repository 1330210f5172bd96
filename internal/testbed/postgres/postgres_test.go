package postgres

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
)

// A recordingT records the messages of Skipf and Fatalf instead of ending the test.
type recordingT struct {
	testing.TB
	skipped, failed string
}

func (l *recordingT) Skipf(format string, args ...any)  { l.skipped = fmt.Sprintf(format, args...) }
func (l *recordingT) Fatalf(format string, args ...any) { l.failed = fmt.Sprintf(format, args...) }

func TestAMissingServerIsReportedWithInstallAdvice(t *testing.T) {
	defer func(was string) { Folders = was }(Folders)
	Folders = t.TempDir()
	t.Setenv("PATH", t.TempDir())
	const advice = "install PostgreSQL; Debian: apt install postgresql"

	t.Setenv("REDLOCK_REQUIRE", "")
	l := &recordingT{TB: t}
	Need(l)
	require.Contains(t, l.skipped, advice)
	require.Empty(t, l.failed)

	t.Setenv("REDLOCK_REQUIRE", "docker,postgres")
	l = &recordingT{TB: t}
	Need(l)
	require.Contains(t, l.failed, advice)
	require.Empty(t, l.skipped)

	_, err := Start(t.Context())
	require.ErrorContains(t, err, advice)
}
