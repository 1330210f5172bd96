package plan

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/quorumlock/redlock/cmd/redlock/internal/calendar"
	"github.com/quorumlock/redlock/internal/tools/duration"
)

// A span is a median and a high percentile, written 1m/15m. A single duration sets both.
type span struct{ usual, most time.Duration }

func parseSpan(text string) (span, error) {
	usual, most, both := strings.Cut(text, "/")
	if !both {
		most = usual
	}
	low, lowErr := duration.Parse(strings.TrimSpace(usual))
	high, highErr := duration.Parse(strings.TrimSpace(most))
	switch err := cmp.Or(lowErr, highErr); {
	case err != nil && !both:
		return span{}, err
	case err != nil:
		return span{}, fmt.Errorf("has a part that %w", err)
	case low == 0:
		return span{}, errors.New("must be positive")
	case high < low:
		return span{}, errors.New("is in the wrong order: put the median first, as in 1m/15m")
	}
	return span{low, high}, nil
}

func (s span) String() string { return s.usual.String() + "/" + s.most.String() }

// parsePeriod accepts the periods of "redlock once", and any other duration. A month counts as 28 days.
func parsePeriod(text string) (time.Duration, error) {
	if length, err := calendar.ParseLength(text); err == nil {
		return length.Shortest(), nil
	}
	d, err := duration.Parse(text)
	if err != nil {
		return 0, fmt.Errorf("%w; hour, day, week and month are also accepted", err)
	}
	return d, nil
}

// percent is a fraction between 0 and 1, written as a percentage such as 0.1%.
type percent float64

func parsePercent(text string) (percent, error) {
	number, ok := strings.CutSuffix(text, "%")
	f, err := strconv.ParseFloat(strings.TrimSpace(number), 64)
	if !ok || err != nil || math.IsNaN(f) || f < 0 || f > 100 {
		return 0, errors.New("is not a percentage from 0% to 100%: use a value such as 0.1%")
	}
	return percent(f / 100), nil
}

func (p percent) String() string { return strconv.FormatFloat(100*float64(p), 'g', 4, 64) + "%" }
