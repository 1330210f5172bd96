// Command dashboard renders the panels of docs/dashboard.json as a PNG, using data from
// Prometheus. It does not need Grafana. To regenerate the runbook's picture, let Prometheus
// scrape 127.0.0.1:9151 every second and run:
//
//	go run ./chaos -backend process -nodes 3 -clients 3 -duration 100s -metrics 127.0.0.1:9151
//	go run ./bench/dashboard -prometheus http://127.0.0.1:9090 -last 2m -out docs/pictures/dashboard.png
package main

import (
	"encoding/json"
	"flag"
	"fmt"
	"net/url"
	"os"
	"time"

	"github.com/quorumlock/redlock/internal/duration"
)

func main() {
	file := flag.String("dashboard", "docs/dashboard.json", "Grafana dashboard `file`")
	server := flag.String("prometheus", "http://127.0.0.1:9090", "`URL` of the Prometheus server")
	end := flag.Int64("end", time.Now().Unix(), "end of the time range, as Unix time in seconds")
	last := time.Hour
	flag.Var(duration.Flag(&last), "last", "`duration` of the time range")
	out := flag.String("out", "dashboard.png", "output PNG `file`")
	flag.Parse()
	if err := run(*file, &source{*server, time.Unix(*end, 0), last}, *out); err != nil {
		fmt.Fprintln(os.Stderr, "dashboard:", err)
		os.Exit(1)
	}
}

// A panel holds the fields of a Grafana panel that this command draws.
type panel struct {
	Title       string
	FieldConfig struct{ Defaults struct{ Unit string } }
	Targets     []struct{ Expr, LegendFormat string }
}

func run(file string, from *source, out string) error {
	text, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	var dashboard struct{ Panels []panel }
	if err := json.Unmarshal(text, &dashboard); err != nil {
		return fmt.Errorf("%s: %w", file, err)
	}
	if _, err := url.Parse(from.server); err != nil {
		return err
	}
	var charts []*chart
	for _, p := range dashboard.Panels {
		c := &chart{title: p.Title, unit: p.FieldConfig.Defaults.Unit}
		for _, t := range p.Targets {
			lines, err := from.query(t.Expr, t.LegendFormat)
			if err != nil {
				return fmt.Errorf("%s: %w", p.Title, err)
			}
			c.lines = append(c.lines, lines...)
		}
		charts = append(charts, c)
	}
	return draw(charts, from.last, out)
}
