package timeline

import "image/color"

// The colours are distinguishable with any kind of colour blindness. They follow the Okabe-Ito
// palette without its red, because red is reserved for overlaps.
var (
	owners = []color.NRGBA{
		hex(0x0072B2), // blue
		hex(0xE69F00), // orange
		hex(0x009E73), // green
		hex(0x56B4E9), // sky blue
		hex(0xCC79A7), // pink
		hex(0x8C6D31), // brown
		hex(0x5B4FA3), // violet
	}
	red      = hex(0xD1001F)
	ink      = hex(0x1A1A1A)
	quiet    = hex(0x5F6368) // explanatory text
	unowned  = hex(0xB5B5B5) // keys of attempts that failed
	waiting  = hex(0x8A9099) // acquire calls
	faulty   = hex(0x43474D) // faults
	hairline = hex(0xE3E5E8)
	laneEdge = hex(0xC4C8CD)
	white    = hex(0xFFFFFF)
	stripe   = hex(0xF6F7F9) // background of every second lane
	none     = color.NRGBA{}
)

func hex(rgb uint32) color.NRGBA {
	return color.NRGBA{R: uint8(rgb >> 16), G: uint8(rgb >> 8), B: uint8(rgb), A: 255}
}

// colours assigns a colour to each client. If there are more clients than colours, the clients in
// findings are assigned first, so that their colours differ.
func (p *painter) colours() {
	p.colour = map[int]color.NRGBA{}
	give := func(client int) {
		if _, given := p.colour[client]; !given && client > 0 {
			p.colour[client] = owners[len(p.colour)%len(owners)]
		}
	}
	if len(p.t.clients) > len(owners) {
		for i := range p.run.Marks {
			if m := &p.run.Marks[i]; m.Name == p.t.name && p.visible(m.Span()) {
				for _, client := range m.Clients {
					give(client)
				}
			}
		}
	}
	for _, c := range sorted(p.t.clients) {
		give(c.number)
	}
}

// colourOf returns a client's colour. Colours repeat if there are many clients, so bars also show
// the client's number.
func (p *painter) colourOf(client int) color.NRGBA {
	if c, ok := p.colour[client]; ok {
		return c
	}
	return unowned
}

// faded blends c with white. share is the weight of c, from 0 to 1.
func faded(c color.NRGBA, share float64) color.NRGBA {
	mix := func(v uint8) uint8 { return uint8(255 - float64(255-v)*share) }
	return color.NRGBA{R: mix(c.R), G: mix(c.G), B: mix(c.B), A: c.A}
}

func dark(c color.NRGBA) color.NRGBA {
	return color.NRGBA{R: uint8(int(c.R) * 6 / 10), G: uint8(int(c.G) * 6 / 10), B: uint8(int(c.B) * 6 / 10), A: c.A}
}

// translucent returns c with the given transparency, from 0 (opaque) to 1 (invisible).
func translucent(c color.NRGBA, share float64) color.NRGBA {
	c.A = uint8(255 * (1 - share))
	return c
}

// inkOn returns a readable text colour for the background colour c.
func inkOn(c color.NRGBA) color.NRGBA {
	if 299*int(c.R)+587*int(c.G)+114*int(c.B) > 135_000 {
		return ink
	}
	return white
}
