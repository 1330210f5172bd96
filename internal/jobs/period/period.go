// Package period divides time into calendar periods. It has no clock and does no I/O.
//
// Every instant belongs to exactly one period. Periods longer than an hour follow the local
// clock, so a day lasts 23 or 25 hours when daylight saving time changes. Shorter periods
// follow elapsed time, so a repeated hour is two periods.
package period

import (
	"fmt"
	"time"
)

// A Length is the nominal length of a period: [Month], or a whole number of seconds.
type Length time.Duration

// The named lengths.
const (
	Hour         = Length(time.Hour)
	Day          = 24 * Hour
	Week         = 7 * Day
	Month Length = -1
)

// Shortest returns the length on the local clock. For [Month], that is February's.
func (l Length) Shortest() time.Duration {
	if l == Month {
		return time.Duration(28 * Day)
	}
	return time.Duration(l)
}

// IsShorter reports whether l is known, and shorter than other.
func (l Length) IsShorter(other Length) bool { return l != 0 && l.Shortest() < other.Shortest() }

// Valid reports whether l is Month, or a whole number of seconds from 1 s to 366 days.
func (l Length) Valid() bool {
	return l == Month || l > 0 && l <= 366*Day && time.Duration(l)%time.Second == 0
}

// String returns "month" or a duration, such as "24h0m0s". Stored records contain it.
func (l Length) String() string {
	if l == Month {
		return "month"
	}
	return time.Duration(l).String()
}

// Skew returns the default for how long before its period a timer may fire. Schedulers fire on
// whole minutes, so half a minute is the cutoff furthest from them.
func (l Length) Skew() time.Duration { return min(30*time.Second, l.Shortest()/10) }

// epoch starts period number 0. It is a Monday, so weeks start on Mondays.
//
// A reading of the local clock, called "wall" below, is held as a Time in UTC.
var epoch = time.Date(2024, time.January, 1, 0, 0, 0, 0, time.UTC)

// A Calendar defines a sequence of periods.
type Calendar struct {
	Length Length
	Zone   *time.Location

	// Offset moves every start on the local clock. It is a whole number of seconds, and its
	// magnitude is less than Length.Shortest.
	Offset time.Duration

	Since time.Time // periods that start earlier are not due
}

// A Period is the interval from Start up to but excluding End, both in the calendar's zone.
type Period struct {
	// ID names the period in stored records, so its format must not change: "2026-12" for
	// a month, "2026-W52" for a week, the first date for other whole days, and otherwise the
	// start in UTC. Offset does not change the first three.
	ID         string
	Start, End time.Time
}

// At returns the period that contains t.
func (c Calendar) At(t time.Time) Period {
	n := c.number(c.wall(t).Add(-c.Offset))
	// The estimate is off near a change of the zone's offset.
	for c.start(n).After(t) {
		n--
	}
	for !c.start(n + 1).After(t) {
		n++
	}
	return Period{ID: c.id(n), Start: c.start(n), End: c.start(n + 1)}
}

// Before returns the period that precedes p.
func (c Calendar) Before(p Period) Period { return c.At(p.Start.Add(-time.Second)) }

// IsDue reports whether p starts at or after c.Since.
func (c Calendar) IsDue(p Period) bool { return !p.Start.Before(c.Since) }

// FirstDue returns the first period that starts at or after c.Since.
func (c Calendar) FirstDue() Period { return c.At(c.At(c.Since.Add(-1)).End) }

// number returns the number of the period that contains wall, ignoring Offset.
func (c Calendar) number(wall time.Time) int64 {
	if c.Length == Month {
		return int64(wall.Year()-epoch.Year())*12 + int64(wall.Month()-epoch.Month())
	}
	elapsed, length := wall.Unix()-epoch.Unix(), c.seconds()
	if elapsed < 0 {
		elapsed -= length - 1 // round down, not toward zero
	}
	return elapsed / length
}

// nominal returns the wall time at which period n starts, ignoring Offset.
func (c Calendar) nominal(n int64) time.Time {
	if c.Length == Month {
		return epoch.AddDate(0, int(n), 0)
	}
	return time.Unix(epoch.Unix()+n*c.seconds(), 0).UTC()
}

func (c Calendar) seconds() int64 { return int64(time.Duration(c.Length) / time.Second) }

func (c Calendar) start(n int64) time.Time {
	wall := c.nominal(n).Add(c.Offset)
	if c.Length != Month && c.Length <= Hour {
		return wall.Add(-c.zoneOffset(epoch)).In(c.Zone)
	}
	return c.firstInstant(wall).In(c.Zone)
}

// firstInstant returns when the local clock first reaches wall. Unlike [time.Date], it has a
// defined result for a time that the clock skips or repeats.
func (c Calendar) firstInstant(wall time.Time) time.Time {
	const day = time.Duration(Day) // more than any zone's offset
	beforeChange := wall.Add(-c.zoneOffset(wall.Add(-day)))
	afterChange := wall.Add(-c.zoneOffset(wall.Add(day)))
	switch {
	case c.wall(beforeChange).Equal(wall):
		return beforeChange
	case c.wall(afterChange).Equal(wall):
		return afterChange
	default:
		change, _ := beforeChange.In(c.Zone).ZoneBounds()
		return change
	}
}

func (c Calendar) zoneOffset(t time.Time) time.Duration {
	_, seconds := t.In(c.Zone).Zone()
	return time.Duration(seconds) * time.Second
}

func (c Calendar) wall(t time.Time) time.Time { return t.Add(c.zoneOffset(t)).UTC() }

func (c Calendar) id(n int64) string {
	switch nominal := c.nominal(n); {
	case c.Length == Month:
		return nominal.Format(monthLayout)
	case c.Length == Week:
		year, week := nominal.ISOWeek()
		return fmt.Sprintf("%d-W%02d", year, week)
	case c.Length%Day == 0:
		return nominal.Format(time.DateOnly)
	default:
		return c.start(n).UTC().Format(time.RFC3339)
	}
}
