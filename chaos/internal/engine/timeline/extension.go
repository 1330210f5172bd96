package timeline

import (
	"cmp"
	"fmt"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/humanize"
)

// extensionRow is the height of the row of extensions, below a client's holds.
const extensionRow = 12.0

// extensions collects the clients' extensions of the lock.
func (t *tracks) extensions(v *history.Intervals) {
	for i := range v.Events {
		e := &v.Events[i]
		if e.Kind != history.Extended || e.Name != t.name {
			continue
		}
		c := t.client(e.Client)
		bars, result := &c.extended, "succeeded"
		if e.Class != history.OK {
			bars, result = &c.notExtended, "failed: "+cmp.Or(e.Text, e.Class)
		}
		span := history.Span{From: min(e.Called, e.At), To: e.At}
		*bars = append(*bars, bar{Span: span, title: fmt.Sprintf("extension by %s, %s to %s, %s",
			history.Owner(e.Client), humanize.Instant(span.From), humanize.Instant(span.To), result)})
	}
}

// extensions draws each extension as a line from its call to a symbol at its return. Successes
// and failures are sampled separately, so that many successes cannot hide a failure.
func (p *painter) extensions(class string, bars []bar, y float64) {
	for _, b := range p.sample(bars, crowded) {
		left, right := p.clip(b.Span)
		p.used[class] = true
		if right-left > 4 { // the symbol would cover a shorter line
			p.lanes.line("extending", ink, 1.5, point{left, y}, point{right, y})
		}
		if p.isIn(b.To) {
			p.glyph(p.lanes, class, right, y, b.title)
		}
	}
}
