package doctor

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestUntrustedTextCannotForgeLinesOrEscapeCodes(t *testing.T) {
	const forged = "\x1b[2J\nOK"
	for source, plant := range map[string]func(*fleet, *master){
		"node name":        func(_ *fleet, m *master) { m.name, m.open = forged, true },
		"other node name":  func(f *fleet, m *master) { f.masters[1].name, m.seen = forged, []string{forged} },
		"file name":        func(f *fleet, _ *master) { f.exposed = forged },
		"prefix":           func(_ *fleet, m *master) { m.denied = map[string]string{"~" + forged + "*": toLock} },
		"key":              func(_ *fleet, m *master) { m.endless = []string{forged} },
		"connection error": func(_ *fleet, m *master) { m.down = forged },
		"write error":      func(_ *fleet, m *master) { m.refused = forged },
		"read error":       func(_ *fleet, m *master) { delete(m.facts, "clock"); m.unread["clock"] = gap{err: errors.New(forged)} },
		"slow command":     func(_ *fleet, m *master) { m.slowest = command{forged, time.Hour} },
		"version":          func(_ *fleet, m *master) { m.facts["redis_version"] = "5." + forged },
		"mode":             func(_ *fleet, m *master) { m.facts["redis_mode"] = forged },
		"policy":           func(_ *fleet, m *master) { m.facts["maxmemory_policy"] = forged },
		"appendfsync":      func(_ *fleet, m *master) { m.facts["config appendfsync"] = forged },
		"run_id":           func(f *fleet, m *master) { f.masters[1].runs, f.masters[1].facts["run_id"] = m.runs, forged },
	} {
		f := healthy(3)
		plant(f, f.masters[0])
		var out strings.Builder
		require.NoError(t, printText(&out, f, judge(f)))
		assert.Contains(t, out.String(), `\x1b[2J\nOK`, source)
		assert.NotContains(t, out.String(), "\x1b", source)
		assert.NotContains(t, out.String(), "\nOK", source)
	}
}
