package period

import (
	"errors"
	"fmt"
	"strings"
	"time"
	_ "time/tzdata" // minimal container images have no time zone database

	"github.com/quorumlock/redlock/cmd/redlock/internal/input"
)

// The errors in this file continue a sentence whose subject is the rejected text.

var namedLengths = map[string]Length{
	"hour": Hour, "hourly": Hour, "day": Day, "daily": Day,
	"week": Week, "weekly": Week, "month": Month, "monthly": Month,
}

// ParseLength parses "hour", "day", "week", "month" or a duration.
func ParseLength(text string) (Length, error) {
	if l, ok := namedLengths[strings.ToLower(text)]; ok {
		return l, nil
	}
	d, err := input.ParseDuration(text)
	if err != nil || d < time.Second || d > time.Duration(366*Day) || d%time.Second != 0 {
		return 0, errors.New("is not a period: use hour, day, week, month, or a duration in whole seconds from 1s to 366d, such as 15m")
	}
	return Length(d), nil
}

// ParseOffset parses a duration, which may be negative, or a time of day such as "02:30".
func ParseOffset(text string) (time.Duration, error) {
	for _, layout := range []string{"15:04", time.TimeOnly} {
		if t, err := time.Parse(layout, text); err == nil {
			return t.Sub(t.Truncate(time.Duration(Day))).Truncate(time.Second), nil
		}
	}
	d, err := input.ParseSignedDuration(text)
	if d%time.Second != 0 {
		return 0, errors.New("is not a whole number of seconds")
	}
	return d, err
}

// ParseZone parses the IANA name of a time zone.
func ParseZone(text string) (*time.Location, error) {
	switch strings.ToLower(text) {
	case "utc", "z":
		return time.UTC, nil
	case "local", "localtime":
		return nil, errors.New("can differ between hosts: name the zone, such as Europe/Berlin")
	}
	zone, err := time.LoadLocation(text)
	if err != nil || text == "" {
		return nil, errors.New("is not a time zone: use an IANA name, such as UTC or Europe/Berlin (names are case-sensitive)")
	}
	return zone, nil
}

const monthLayout = "2006-01"

// Named returns the period with the given ID, or the one that contains a time with a UTC offset.
func (c Calendar) Named(text string) (Period, error) {
	text = strings.ToUpper(strings.Replace(text, " ", "T", 1))
	for _, layout := range []string{time.RFC3339, "2006-01-02T15:04Z07:00"} {
		if t, err := time.Parse(layout, text); err == nil {
			return c.At(t), nil
		}
	}
	if date, ok := parseDate(text); ok {
		if p := c.At(c.start(c.number(date))); p.ID == text {
			return p, nil
		}
	}
	return Period{}, errors.New("does not name a period")
}

// parseDate returns a day of the month, week or date that id names.
func parseDate(id string) (time.Time, bool) {
	for _, layout := range []string{monthLayout, time.DateOnly} {
		if date, err := time.Parse(layout, id); err == nil {
			return date, true
		}
	}
	var year, week int
	_, err := fmt.Sscanf(id, "%4d-W%2d", &year, &week)
	return time.Date(year, time.January, 4+7*(week-1), 0, 0, 0, 0, time.UTC), err == nil // January 4 is in week 1
}
