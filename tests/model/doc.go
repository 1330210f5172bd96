// Package model has the library's model-based test. It runs random combinations of API calls
// and faults on in-memory nodes in simulated time, and checks every result against a model of
// the documented guarantees. The test needs Go 1.25 or later.
//
// Each seed selects one scenario. To run the default seeds, or a longer search:
//
//	go test ./tests/model
//	go test ./tests/model -model.seeds 10000
//
// TestModelWithBothGuards runs the same seeds with Options.RestartGuard and Options.LossGuard,
// while nodes restart and are flushed.
//
// A failure prints its seed. The seed does not fix lock tokens or goroutine scheduling, so run
// it several times to reproduce the failure:
//
//	go test ./tests/model -model.seed 17 -model.seeds 1 -count 20
package model
