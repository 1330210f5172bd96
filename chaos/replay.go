package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/plan"
)

// runReplay runs the plan in the file of -replay.
func (s *settings) runReplay(ctx context.Context) (outcome, error) {
	p, seed, err := readPlan(s.replay)
	if err != nil {
		return outcome{}, err
	}
	s.introduce(p)
	return s.runPlan(ctx, p, seed)
}

// readPlan reads a plan, and the seed, from a history or from a plan's file.
func readPlan(path string) (*plan.Plan, uint64, error) {
	data, err := os.ReadFile(path)
	if err != nil {
		return nil, 0, err
	}
	var header history.Header
	dec := json.NewDecoder(bytes.NewReader(data))
	if err := dec.Decode(&header); err != nil {
		return nil, 0, fmt.Errorf("%s: %w", path, err)
	}
	raw, seed := []byte(header.PlanData), header.Seed
	if raw == nil {
		raw = data
	}
	var p plan.Plan
	if err := json.Unmarshal(raw, &p); err != nil {
		return nil, 0, fmt.Errorf("%s: %w", path, err)
	}
	return &p, seed, p.Validate()
}
