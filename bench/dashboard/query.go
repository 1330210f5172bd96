package main

import (
	"encoding/json"
	"errors"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// A source is a Prometheus server and the time range to query.
type source struct {
	server string
	end    time.Time
	last   time.Duration
}

// A line is one time series. Its times are in seconds since the start of the range.
type line struct {
	name   string
	points []point
}

type point struct{ at, value float64 }

var label = regexp.MustCompile(`{{(\w+)}}`)

// query evaluates a panel's PromQL expression over the time range.
func (s *source) query(expression, legend string) ([]line, error) {
	const points = 240
	step := max(s.last/points, time.Second)
	expression = strings.NewReplacer("$__rate_interval", max(4*step, 10*time.Second).String(), "$job", ".*").Replace(expression)
	start := s.end.Add(-s.last)
	answer, err := http.Get(s.server + "/api/v1/query_range?" + url.Values{
		"query": {expression},
		"start": {strconv.FormatInt(start.Unix(), 10)}, "end": {strconv.FormatInt(s.end.Unix(), 10)},
		"step": {strconv.FormatFloat(step.Seconds(), 'f', -1, 64)},
	}.Encode())
	if err != nil {
		return nil, err
	}
	defer answer.Body.Close()
	var found struct {
		Error string
		Data  struct {
			Result []struct {
				Metric map[string]string
				Values [][2]any
			}
		}
	}
	if err := json.NewDecoder(answer.Body).Decode(&found); err != nil {
		return nil, err
	}
	if found.Error != "" {
		return nil, errors.New(found.Error)
	}
	var lines []line
	for _, series := range found.Data.Result {
		l := line{name: label.ReplaceAllStringFunc(legend, func(l string) string { return series.Metric[strings.Trim(l, "{}")] })}
		for _, v := range series.Values {
			at, _ := v[0].(float64)
			text, _ := v[1].(string)
			// Skip NaN, which means that there is no data.
			if value, err := strconv.ParseFloat(text, 64); err == nil && value == value {
				l.points = append(l.points, point{at - float64(start.Unix()), value})
			}
		}
		lines = append(lines, l)
	}
	slices.SortFunc(lines, func(a, b line) int { return strings.Compare(a.name, b.name) })
	return lines, nil
}
