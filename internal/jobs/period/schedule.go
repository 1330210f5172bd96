package period

import (
	"fmt"
	"strconv"
	"strings"
	"time"
)

// A Schedule is the stored form of a Calendar: "LENGTH,ZONE,OFFSET,SINCE". It has no spaces.
type Schedule string

const (
	fixedZoneLayout = "Z07:00:00"

	maxZoneName    = 40 // bytes
	zoneCharacters = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_/+-"
)

// Schedule returns the stored form of c. A zone whose name cannot be stored becomes "?".
func (c Calendar) Schedule() Schedule {
	zone, since := c.Zone.String(), int64(0)
	if zone == "" || len(zone) > maxZoneName || strings.Trim(zone, zoneCharacters) != "" {
		zone = "?"
	}
	if from, to := epoch.In(c.Zone).ZoneBounds(); from.IsZero() && to.IsZero() { // a FixedZone can have any name
		zone = epoch.In(c.Zone).Format(fixedZoneLayout)
	}
	if c.Since.Unix() > 0 {
		since = c.FirstDue().Start.Unix()
	}
	return Schedule(fmt.Sprintf("%v,%s,%d,%d", c.Length, zone, c.Offset/time.Second, since))
}

// Length returns the length of the periods, or 0 if s is invalid.
func (s Schedule) Length() Length {
	length, _, _ := strings.Cut(string(s), ",")
	return ParseLength(length)
}

// Since returns the start of the first period that is due, or the zero time if s has none.
func (s Schedule) Since() time.Time {
	last := s[strings.LastIndexByte(string(s), ',')+1:]
	if seconds, _ := strconv.ParseInt(string(last), 10, 64); seconds != 0 {
		return time.Unix(seconds, 0)
	}
	return time.Time{}
}

// Calendar returns the calendar that s describes. It fails if this host lacks the time zone.
func (s Schedule) Calendar() (c Calendar, err error) {
	var length, zone string
	var offset, since int64
	_, err = fmt.Sscan(strings.ReplaceAll(string(s), ",", " "), &length, &zone, &offset, &since)
	c.Length, c.Offset = ParseLength(length), time.Duration(offset)*time.Second
	if err != nil || c.Offset.Abs() >= c.Length.Shortest() {
		return Calendar{}, fmt.Errorf("invalid schedule %q", s)
	}
	c.Since = s.Since()
	if fixed, err := time.Parse(fixedZoneLayout, zone); err == nil {
		_, east := fixed.Zone()
		c.Zone = time.FixedZone("UTC"+strings.TrimPrefix(zone, "Z"), east)
	} else if c.Zone, err = time.LoadLocation(zone); err != nil {
		return Calendar{}, err
	}
	return c, nil
}

// ParseLength is the inverse of [Length.String]. It returns 0 if text is not a valid length.
func ParseLength(text string) Length {
	if d, _ := time.ParseDuration(text); d > 0 && Length(d).Valid() {
		return Length(d)
	}
	if text == Month.String() {
		return Month
	}
	return 0
}
