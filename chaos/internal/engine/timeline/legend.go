package timeline

import "slices"

// A sign is a legend entry.
type sign struct {
	class   string
	meaning string
	paint   func(p *painter, x, y float64) // draws the symbol in a box of 26 x 18 pixels
}

var signs = []sign{
	{"wait", "client waits for the lock", func(p *painter, x, y float64) { p.front.waitLine("sign", x, y, 26, "") }},
	{"refused", "acquire call failed", func(p *painter, x, y float64) {
		p.front.waitLine("sign", x, y, 20, "")
		p.front.refusal("sign", x+20, y)
	}},
	{"belief", "client holds the lock", func(p *painter, x, y float64) {
		p.front.box("sign", x, y+1, 26, 16, owners[0], dark(owners[0]), "")
	}},
	{"work", "critical section, from read to write", func(p *painter, x, y float64) {
		p.front.box("sign", x, y+1, 26, 16, owners[0], dark(owners[0]), "")
		p.front.box("sign", x+5, y+6.5, 16, 5, ink, white, "")
	}},
	{"extended", "extension succeeded (sampled if dense)", func(p *painter, x, y float64) { p.glyph(p.front, "extended", x+13, y+9, "") }},
	{"not-extended", "extension failed (sampled if dense)", func(p *painter, x, y float64) { p.glyph(p.front, "not-extended", x+13, y+9, "") }},
	{"elsewhere", "client holds another lock", func(p *painter, x, y float64) {
		p.front.box("sign", x, y+15, 26, 2, faded(owners[0], 0.6), none, "")
	}},
	{"stall", "client is paused", func(p *painter, x, y float64) {
		p.front.box("sign", x, y+1, 26, 16, none, faulty, "")
		p.front.hatch("sign", x, y+1, 26, 16, 7, faulty)
	}},
	{"crash", "client crashes", func(p *painter, x, y float64) { p.glyph(p.front, "crash", x+13, y+9, "") }},
	{"stale-write", "stale write, after the lock ended", func(p *painter, x, y float64) { p.glyph(p.front, "stale-write", x+13, y+9, "") }},
	{"lost-update", "lost update: a write was overwritten", func(p *painter, x, y float64) { p.glyph(p.front, "lost-update", x+13, y+9, "") }},
	{"note", "other finding", func(p *painter, x, y float64) { p.glyph(p.front, "note", x+13, y+9, "") }},
	{"key", "lock key, in its owner's colour", func(p *painter, x, y float64) {
		p.front.box("sign", x, y+2, 13, 14, faded(owners[0], 0.75), dark(owners[0]), "")
		p.front.box("sign", x+13, y+2, 13, 14, faded(owners[1], 0.75), dark(owners[1]), "")
	}},
	{"unowned", "lock key of a failed attempt", func(p *painter, x, y float64) {
		p.front.box("sign", x, y+2, 26, 14, faded(unowned, 0.75), dark(unowned), "")
	}},
	{"fault-bar", "fault and its duration", func(p *painter, x, y float64) {
		p.front.box("sign", x, y+3, 26, 12, faulty, white, "")
	}},
	{"fault-moment", "instant fault", func(p *painter, x, y float64) { p.glyph(p.front, "fault", x+13, y+9, "") }},
	{"clock", "measured clock offset", func(p *painter, x, y float64) {
		p.front.line("sign", ink, 1.5, point{x, y + 13}, point{x + 13, y + 13}, point{x + 13, y + 5}, point{x + 26, y + 5})
	}},
	{"overlap", "overlap: two holders at the same time", func(p *painter, x, y float64) {
		p.front.box("sign", x, y+1, 26, 16, translucent(red, 0.84), red, "")
	}},
}

// legend explains the symbols that were drawn, in columns of equal width.
func (p *painter) legend() {
	const rowHeight, symbolWidth, gap = 22.0, 32.0, 12.0
	var used []sign
	widest := 0.0
	for _, s := range signs {
		if p.used[s.class] {
			used = append(used, s)
			widest = max(widest, textWidth(s.meaning, textSize, false))
		}
	}
	const width = pictureWidth - 2*margin
	columns := max(1, int(width/(symbolWidth+widest+gap)))
	p.front.begin("legend", "legend")
	p.y += 6
	for row := range slices.Chunk(used, columns) {
		for i, s := range row {
			x := margin + float64(i)*width/float64(columns)
			s.paint(p, x, p.y)
			p.front.text("meaning", x+symbolWidth, p.y+13, s.meaning, textSize, false, ink)
		}
		p.y += rowHeight
	}
	p.front.end()
}
