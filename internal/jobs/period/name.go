package period

import (
	"errors"
	"fmt"
	"slices"
	"sort"
	"strings"
	"time"
)

const monthLayout = "2006-01"

// Lookup is like Named, but also accepts "previous" and "next" for the periods around the one at
// now; "next" is never a period before c.Since. If the periods are days, "yesterday", "today" and
// "tomorrow" stand for those dates in the calendar's zone. The error continues a sentence whose
// subject is text.
func (c Calendar) Lookup(text string, now time.Time) (Period, error) {
	word := strings.ToLower(text)
	switch day := slices.Index([]string{"yesterday", "today", "tomorrow"}, word); {
	case word == "previous":
		return c.Before(c.At(now)), nil
	case word == "next":
		if next := c.At(c.At(now).End); c.IsDue(next) {
			return next, nil
		}
		return c.FirstDue(), nil
	case day >= 0 && c.Length == Day:
		text = c.wall(now).AddDate(0, 0, day-1).Format(time.DateOnly)
	}
	p, err := c.Named(text)
	if err != nil {
		return p, fmt.Errorf("%w: use an ID such as %s, a time with a UTC offset, or previous", err, c.At(now).ID)
	}
	return p, nil
}

// Select is Lookup for a timer that may fire up to skew early. due is the earliest time from now on
// at which p has started and Lookup returns p.
func (c Calendar) Select(text string, now time.Time, skew time.Duration) (p Period, due time.Time, err error) {
	if p, err = c.Lookup(text, now.Add(skew)); err != nil {
		return p, due, err
	}
	due = now.Truncate(time.Second) // the meaning of text changes on whole seconds
	seconds := sort.Search(int(now.Add(skew).Sub(due)/time.Second), func(i int) bool {
		named, _ := c.Lookup(text, due.Add(time.Duration(i)*time.Second))
		return named.ID == p.ID
	})
	if due = due.Add(time.Duration(seconds) * time.Second); due.Before(p.Start) {
		due = p.Start
	}
	return p, due, nil
}

// Named returns the period with the given ID, or the one that contains a time with a UTC offset.
func (c Calendar) Named(text string) (Period, error) {
	text = strings.ToUpper(strings.Replace(text, " ", "T", 1))
	for _, layout := range []string{time.RFC3339, "2006-01-02T15:04Z07:00"} {
		if t, err := time.Parse(layout, text); err == nil {
			return c.At(t), nil
		}
	}
	if date, unit := ParseID(text); unit != 0 {
		if p := c.At(c.start(c.number(date))); p.ID == text {
			return p, nil
		}
	}
	return Period{}, errors.New("does not name a period")
}

// ParseID returns a time in the month, week, day or hour that id names, ignoring the zone and the
// offset. unit says which of them it is, and is 0 if id is not an ID.
func ParseID(id string) (t time.Time, unit Length) {
	for _, format := range []struct {
		layout string
		unit   Length
	}{{time.DateOnly, Day}, {time.RFC3339, Hour}, {monthLayout, Month}} {
		if t, err := time.Parse(format.layout, id); err == nil {
			return t, format.unit
		}
	}
	var year, week int
	if _, err := fmt.Sscanf(id, "%4d-W%2d", &year, &week); err != nil {
		return t, 0
	}
	return time.Date(year, time.January, 4+7*(week-1), 0, 0, 0, 0, time.UTC), Week // January 4 is in week 1
}
