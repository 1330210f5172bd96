package timeline_test

import (
	"bytes"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/report"
	"github.com/quorumlock/redlock/chaos/internal/engine/report/reporttest"
	"github.com/quorumlock/redlock/chaos/internal/engine/timeline"
)

const ms = time.Millisecond

// An element holds the parts of an SVG element that the tests inspect.
type element struct {
	Name string
	Attr map[string]string
	Text string
	In   string // ids of the groups around it, outermost first
}

// parse reads an SVG as XML, strictly.
func parse(t testing.TB, svg []byte) []element {
	t.Helper()
	var all []element
	var groups []string
	decoder := xml.NewDecoder(bytes.NewReader(svg))
	for {
		token, err := decoder.Token()
		if errors.Is(err, io.EOF) {
			require.Empty(t, groups, "a group is not closed")
			return all
		}
		require.NoError(t, err)
		switch x := token.(type) {
		case xml.StartElement:
			e := element{Name: x.Name.Local, Attr: map[string]string{}, In: strings.Join(groups, " ")}
			for _, a := range x.Attr {
				e.Attr[a.Name.Local] = a.Value
			}
			all = append(all, e)
			if e.Name == "g" {
				groups = append(groups, e.Attr["id"])
			}
		case xml.EndElement:
			if x.Name.Local == "g" {
				groups = groups[:len(groups)-1]
			}
		case xml.CharData:
			if len(all) > 0 {
				all[len(all)-1].Text += strings.TrimSpace(string(x))
			}
		}
	}
}

func draw(t testing.TB, run report.Run) []element {
	t.Helper()
	var svg bytes.Buffer
	require.NoError(t, timeline.Write(&svg, run))
	return parse(t, svg.Bytes())
}

// texts returns all texts with a class.
func texts(all []element, class string) []string {
	var some []string
	for i := range all {
		if all[i].Name == "text" && all[i].Attr["class"] == class {
			some = append(some, all[i].Text)
		}
	}
	return some
}

// in returns the elements of the given class inside the group with the given id.
func in(all []element, id, class string) []element {
	var some []element
	for i := range all {
		if strings.Contains(" "+all[i].In+" ", " "+id+" ") && all[i].Attr["class"] == class {
			some = append(some, all[i])
		}
	}
	return some
}

func TestEveryClientAndNodeHasALane(t *testing.T) {
	for name, run := range samples() {
		all := draw(t, run)
		lanes := map[string]bool{}
		for i := range all {
			if all[i].Name == "g" {
				lanes[all[i].Attr["id"]] = true
			}
		}
		for c := 1; c <= run.History.Clients; c++ {
			assert.True(t, lanes[fmt.Sprintf("client-%d", c)], "%s: client %d", name, c)
		}
		for n := 1; n <= run.History.Nodes; n++ {
			assert.True(t, lanes[fmt.Sprintf("node-%d", n)], "%s: node %d", name, n)
		}
	}
}

func TestAnOverlapIsRedAndNamesBothOwners(t *testing.T) {
	all := draw(t, reporttest.Kleppmann())
	assert.Equal(t, []string{"OVERLAP: client-1 and client-2, 900 ms"}, texts(all, "overlap-label"))
	reds, frames := 0, 0
	for i := range all {
		if all[i].Attr["class"] == "overlap" {
			reds++
			if all[i].Attr["fill"] == "none" && all[i].Name == "rect" {
				frames++
			}
			assert.Contains(t, all[i].Attr["fill"]+all[i].Attr["stroke"], "#d1001f")
		}
	}
	assert.Equal(t, 2, frames, "one around each hold interval")
	assert.Equal(t, 6, reds, "the band, its two edges, its label, and the frames")
	assert.Contains(t, texts(all, "seen")[0], `Lock "settle:2026-06-30" was held concurrently by client-1 and client-2`)
	assert.Contains(t, texts(all, "seen")[0], "clock-jump on node 3 at 0.9 s")
	assert.Equal(t, []string{"Plan node-clock-jump · seed 7 · assumption broken · result: expected violation"}, texts(all, "title"))
}

func TestRedIsForOverlapsOnly(t *testing.T) {
	for _, run := range []report.Run{reporttest.Calm(), reporttest.Stalled()} {
		var svg bytes.Buffer
		require.NoError(t, timeline.Write(&svg, run))
		assert.NotContains(t, svg.String(), "#d1001f")
	}
}

func TestNodesShowWhoseKeyTheyKeep(t *testing.T) {
	all := draw(t, reporttest.Kleppmann())
	owners := func(node string) (names []string) {
		for _, e := range in(all, node, "owner") {
			names = append(names, e.Text)
		}
		return names
	}
	assert.Equal(t, []string{"client-1", "client-3"}, owners("node-1"))
	assert.Equal(t, []string{"client-1", "client-2", "client-3"}, owners("node-3"))
	assert.Equal(t, []string{"client-2", "client-3"}, owners("node-5"))
	assert.Equal(t, "clock-jump", in(all, "node-3", "label")[0].Text)
	assert.Equal(t, "+20 s", in(all, "node-3", "offset")[1].Text)
	assert.Empty(t, in(all, "node-4", "clock"), "a clock that is right needs no row")
}

func TestFindingsAreMarkedInTheLaneOfTheirClient(t *testing.T) {
	all := draw(t, reporttest.Stalled())
	assert.Len(t, in(all, "client-1", "stale-write"), 1)
	assert.Len(t, in(all, "client-1", "lost-update"), 1)
	assert.Empty(t, in(all, "client-2", "stale-write"))
	assert.NotEmpty(t, in(all, "client-1", "stall"))
	assert.NotEmpty(t, in(all, "client-2", "crash"))
	assert.Equal(t, "node 2 kept a key without TTL", in(all, "findings", "label")[0].Text)
}

func TestTheLegendExplainsWhatIsDrawnAndNothingElse(t *testing.T) {
	for _, meaning := range texts(draw(t, reporttest.Calm()), "meaning") {
		assert.NotContains(t, meaning, "fault")
		assert.NotContains(t, meaning, "overlap")
	}
	assert.Contains(t, texts(draw(t, reporttest.Kleppmann()), "meaning"), "overlap: two holders at the same time")
}

func TestALongRunHasACloseUpOfItsFirstOverlap(t *testing.T) {
	run := reporttest.Noisy(5, 20*time.Second)
	run.Marks = []report.Mark{{Kind: report.Overlap, Name: "orders", From: 15 * time.Second, To: 15*time.Second + 3*ms, Clients: []int{4, 2}}}
	all := draw(t, run)
	shown := texts(all, "shown")
	require.Len(t, shown, 2)
	assert.Contains(t, shown[0], `lock "orders" (one of 3 locks), the whole run of 20.2 s`)
	assert.Contains(t, shown[1], "Close-up around the first overlap")
	assert.Len(t, texts(all, "overlap-label"), 1)
	for c := 1; c <= 8; c++ {
		assert.LessOrEqual(t, len(in(all, fmt.Sprintf("close-up client-%d", c), "wait")), 100)
	}
	assert.NotEmpty(t, in(all, "close-up client-4", "name"))
	assert.True(t, slices.ContainsFunc(all, func(e element) bool { return e.Attr["class"] == "window" }), "the mark that shows which part it is")
	assert.GreaterOrEqual(t, len(texts(all, "time")), 10, "moments on the axes")
}

func TestADenseLaneIsSampledOverTheWholeRun(t *testing.T) {
	s := reporttest.NewScript(history.Header{Plan: "busy", Lock: "redsync", Class: history.InModel, Clients: 1})
	for at := time.Duration(0); at < 10*time.Second; at += 10 * ms {
		s.Session(1, "job", at, at+ms, at+5*ms, at+6*ms)
	}
	all := draw(t, report.Run{History: s.Done(10 * time.Second)})
	assert.Equal(t, []string{`Scenario busy · lock "redsync" · seed 0`}, texts(all, "title"))
	require.Len(t, texts(all, "shown"), 1, "no close-up without a finding")
	assert.Contains(t, texts(all, "shown")[0], "a sample")
	holds := in(all, "whole-run", "belief")
	assert.LessOrEqual(t, len(holds), 241)
	last, err := strconv.ParseFloat(holds[len(holds)-1].Attr["x"], 64)
	require.NoError(t, err)
	assert.InDelta(t, 1260, last, 10, "the right end of the axis")
}

func TestTextIsEscaped(t *testing.T) {
	run := reporttest.Calm()
	run.Verdict = "<script>alert(1)</script> & \x00\x1b \xff"
	run.Marks = []report.Mark{{Kind: report.Note, Text: "</text> ]]> \"'", From: ms, To: ms}}
	for i := range run.History.Events {
		run.History.Events[i].Name = "a<b>\xfe\x01&"
	}
	all := draw(t, run)
	assert.Equal(t, "</text> ]]> \"'", in(all, "findings", "label")[0].Text)
	assert.Contains(t, texts(all, "title")[0], "<script>alert(1)</script> & ?? ?")
	for i := range all {
		assert.NotEqual(t, "script", all[i].Name)
	}
}

func TestAHistoryWithoutEventsIsDrawn(t *testing.T) {
	for _, h := range []*history.History{{}, {Header: reporttest.Empty}} {
		assert.NotEmpty(t, draw(t, report.Run{History: h}))
	}
}
