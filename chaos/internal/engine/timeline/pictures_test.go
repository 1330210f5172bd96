package timeline_test

import (
	"flag"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/internal/engine/report"
	"github.com/quorumlock/redlock/chaos/internal/engine/report/reporttest"
	"github.com/quorumlock/redlock/chaos/internal/engine/timeline"
)

var pictures = flag.String("timeline.pictures", "", "write the samples' pictures into this folder")

// samples returns the example runs. To inspect their pictures after changing the drawing code, run:
//
//	go test ./chaos/internal/engine/timeline -run Pictures -timeline.pictures=/tmp
func samples() map[string]report.Run {
	return map[string]report.Run{
		"calm": reporttest.Calm(), "kleppmann": reporttest.Kleppmann(), "stalled": reporttest.Stalled(),
		"noisy": reporttest.Noisy(2, 10*time.Second), "overlapping": reporttest.Violated(3, 10*time.Second, 6),
		"extending": extending(),
		"empty":     {History: reporttest.NewScript(reporttest.Empty).Done(time.Second)},
	}
}

func TestPicturesAreWritten(t *testing.T) {
	if *pictures == "" {
		t.Skip("-timeline.pictures is not set")
	}
	for name, run := range samples() {
		f, err := os.Create(filepath.Join(*pictures, name+".svg"))
		require.NoError(t, err)
		require.NoError(t, timeline.Write(f, run))
		require.NoError(t, f.Close())
	}
}
