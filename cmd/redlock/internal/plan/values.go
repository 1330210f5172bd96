package plan

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/quorumlock/redlock/cmd/redlock/internal/display"
)

// A span is a median and a high percentile, written 1m/15m. A single duration sets both.
type span struct{ usual, most time.Duration }

// Set implements cli.Value.
func (s *span) Set(text string) error {
	usual, most, both := strings.Cut(text, "/")
	if !both {
		most = usual
	}
	low, lowErr := time.ParseDuration(usual)
	high, highErr := time.ParseDuration(most)
	switch {
	case lowErr != nil || highErr != nil:
		return fmt.Errorf("%s is not a duration or a pair of durations: use numbers with a unit, such as 1m or 1m/15m", display.Value(text))
	case low <= 0:
		return fmt.Errorf("%s must be positive", display.Value(text))
	case high < low:
		return fmt.Errorf("%s is in the wrong order: put the median first, as in 1m/15m", display.Value(text))
	}
	*s = span{low, high}
	return nil
}

// Get implements flag.Getter.
func (s *span) Get() any { return *s }

func (s *span) String() string {
	if s.most == 0 {
		return ""
	}
	return s.usual.String() + "/" + s.most.String()
}

// percent is a fraction between 0 and 1, written as a percentage such as 0.1%.
type percent float64

// Set implements cli.Value.
func (p *percent) Set(text string) error {
	number, ok := strings.CutSuffix(text, "%")
	f, err := strconv.ParseFloat(number, 64)
	if !ok || err != nil || math.IsNaN(f) || f < 0 || f > 100 {
		return fmt.Errorf("%s is not a percentage from 0%% to 100%%: use a value such as 0.1%%", display.Value(text))
	}
	*p = percent(f / 100)
	return nil
}

// Get implements flag.Getter.
func (p *percent) Get() any { return *p }

func (p *percent) String() string { return strconv.FormatFloat(100*float64(*p), 'g', 4, 64) + "%" }
