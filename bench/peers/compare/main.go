// Command compare runs chaos scenarios against redlock, redsync and redislock, and prints a
// Markdown table. The arguments are scenario files or names; the default is every shipped scenario.
//
//	cd bench/peers && GOWORK=off go run ./compare
//
// A violation is a result like any other, so the command fails only if a run cannot finish.
package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"log"
	"maps"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/redis/go-redis/v9/logging"
	"golang.org/x/sync/errgroup"

	"github.com/quorumlock/redlock/bench/internal/report"
	"github.com/quorumlock/redlock/chaos/harness"
	"github.com/quorumlock/redlock/chaos/scenarios"
)

const (
	longTTL         = 8 * time.Second // the default TTL of redsync
	concurrentSeeds = 3               // more could stall a small machine
)

var (
	backend = flag.String("backend", "process", "where the nodes run: process, docker or embedded")
	seeds   = flag.Uint64("seeds", 3, "run each scenario with the seeds 1 to `n`")
	out     = flag.String("out", "../out", "write the figures of every run to chaos.json in this `folder`")
	reports = flag.String("report", "", "keep the chaos report of every run in this `folder`")
)

func main() {
	flag.Parse()
	log.SetFlags(0)
	logging.Disable() // go-redis logs every failed dial
	if err := compare(flag.Args()); err != nil {
		log.Fatal("compare: ", err)
	}
}

func compare(names []string) error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if *seeds == 0 {
		return errors.New("-seeds is 0, want at least 1")
	}
	if len(names) == 0 {
		names = scenarios.Names()
	}
	all, err := load(names)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(*out, 0o777); err != nil {
		return err
	}
	c := comparison{
		Command: strings.Join(append([]string{"cd bench/peers && GOWORK=off go run ./compare"}, os.Args[1:]...), " "),
		Date:    time.Now().UTC().Truncate(time.Second), Machine: report.ThisMachine(), Nodes: *backend,
		Versions: report.Versions("github.com/redis/go-redis/v9", "github.com/go-redsync/redsync/v4", "github.com/bsm/redislock"),
	}
	for _, s := range all {
		log.Print(s.Name)
		runs, err := runSeeds(ctx, s)
		if err != nil {
			return err
		}
		c.Runs = append(c.Runs, runs...)
	}
	c.Took = time.Since(c.Date).Round(time.Second).String()
	fmt.Print(table(c.Runs))
	var data bytes.Buffer
	e := json.NewEncoder(&data)
	e.SetIndent("", "\t")
	e.SetEscapeHTML(false)
	if err := e.Encode(c); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(*out, "chaos.json"), data.Bytes(), 0o666)
}

// load returns the scenarios. Availability depends on the ratio of a library's timeouts to the TTL,
// so a scenario that requires grants and can be scaled is repeated with longTTL.
func load(names []string) (all []harness.Scenario, err error) {
	for _, name := range names {
		s, err := harness.Load(name)
		if err != nil {
			return nil, err
		}
		s.Redlock = harness.RedlockOptions{} // a scenario must not tune only one library
		all = append(all, s)
		if s.Scale && requiresGrants(s) {
			long := s.WithTTL(longTTL)
			long.Name += fmt.Sprint(", TTL ", longTTL)
			all = append(all, long)
		}
	}
	return all, nil
}

// runSeeds runs the scenario for every library and seed. The seeds run concurrently, because a run
// mostly waits.
func runSeeds(ctx context.Context, s harness.Scenario) ([]run, error) {
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(concurrentSeeds)
	bySeed := make([][]run, *seeds)
	for i := range *seeds {
		config := harness.Config{Scenario: s, Seed: i + 1, Backend: *backend}
		if *reports != "" {
			config.Report = filepath.Join(*reports, fmt.Sprint(s.Name, "-", config.Seed))
		}
		g.Go(func() error {
			results, err := harness.Compare(ctx, config, libraries(s))
			if err != nil {
				return fmt.Errorf("%s, seed %d: %w", s.Name, config.Seed, err)
			}
			for _, library := range slices.Sorted(maps.Keys(results)) {
				bySeed[i] = append(bySeed[i], newRun(library, results[library]))
			}
			return nil
		})
	}
	if err := g.Wait(); err != nil {
		return nil, err
	}
	return slices.Concat(bySeed...), nil
}

// A comparison is the content of chaos.json. All fields except Runs are as in [report.Run].
type comparison struct {
	Command  string         `json:"command"`
	Date     time.Time      `json:"date"`
	Took     string         `json:"took"`
	Machine  report.Machine `json:"machine"`
	Nodes    string         `json:"nodes"`
	Versions []report.Param `json:"versions"`
	Runs     []run          `json:"runs"`
}
