package main

import (
	"context"
	"errors"
	"fmt"
	gobuild "go/build"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/quorumlock/redlock/chaos/internal/ourlock/sim"
)

// Fake time alone does not make a trial reproducible. The runtime fires simultaneous timers,
// picks among ready select cases and iterates over maps in random order, it preempts
// goroutines by the real clock, and the lock draws its reconnect jitter from the runtime's
// random source. Go has no setting for any of these, so trials are built with an overlay of
// the standard library in which a testing/synctest bubble runs the same way in every process
// that has GOMAXPROCS=1. Every such schedule is one that the Go specification allows.

// randomnessEdits seed the runtime's random choices. Their paths are relative to GOROOT/src.
var randomnessEdits = []Edit{
	// Each bubble has its own random sequence (wyrand), seeded with the bubble's serial number.
	{"runtime/synctest.go", "type synctestBubble struct {\n", "type synctestBubble struct {\n	draws uint64\n"},
	{"runtime/rand.go", "func rand() uint64 {\n", `func rand() uint64 {
	if b := getg().bubble; b != nil {
		b.draws++
		x := (b.id<<40 + b.draws) * 0xa0761d6478bd642f
		hi, lo := bits.Mul64(x, x^0xe7037ed1a0b428db)
		return hi ^ lo
	}
`},
	{"runtime/select.go", "cheaprandn(uint32(norder + 1))", "randn(uint32(norder + 1))"},
	{"runtime/time.go", "t.rand = cheaprand()", "t.rand = rand32()"},

	// Maps have a fixed iteration order.
	{"runtime/rand.go", "func maps_rand() uint64 {\n	return rand()", "func maps_rand() uint64 {\n	return 0"},
	{"internal/runtime/maps/runtime_alg.go", "hashkey[i] = uintptr(bootstrapRand())", "hashkey[i] = uintptr(uint64(i+1) * 0xa0761d6478bd642f)"},
	{"internal/runtime/maps/runtime_alg.go", "key[i] = bootstrapRand()", "key[i] = uint64(i+1) * 0xa0761d6478bd642f"},
}

// preemptionEdits keep the real clock from reordering the goroutines of a bubble.
var preemptionEdits = []Edit{
	// A goroutine runs until it blocks. Preemption remains only so that -test.timeout can fire.
	{"runtime/proc.go", "const forcePreemptNS = 10 * 1000 * 1000", "const forcePreemptNS = 60e9"},
	{"runtime/proc.go", "!sysretake && int64(pd.syscalltick) != syst {", "!sysretake && (int64(pd.syscalltick) != syst || thread.gp.bubble != nil) {"},
	{"internal/sync/mutex.go", "starvationThresholdNs = 1e6", "starvationThresholdNs = 60e9"},

	// Background goroutines, which wake in real time, do not reorder the run queue.
	{"runtime/proc.go", "if randomizeScheduler && next && randn(2) == 0 {", "if gp.bubble == nil {"},
	{"runtime/proc.go", "if pp.schedtick%61 == 0 && !sched.runq.empty() {", "if false {"},

	// Below 1 GiB of heap, the garbage collector runs only while the bubble is idle.
	{"runtime/mgc.go", "func gcStart(trigger gcTrigger) {\n", `func gcStart(trigger gcTrigger) {
	if trigger.kind == gcTriggerHeap && getg().bubble != nil && gcController.heapLive.Load() < 1<<30 {
		return
	}
`},
	{"runtime/synctest.go", "func synctestRun(f func()) {\n", "func synctestRun(f func()) {\n	gcWaitOnMark(work.cycles.Load())\n"},
	{"runtime/synctest.go", "		bubble.now = next\n", `		unlock(&bubble.mu)
		if (gcTrigger{kind: gcTriggerHeap}).test() {
			GC()
		}
		lock(&bubble.mu)
		bubble.now = next
`},
}

// seededTokensSource makes tokens, and the retry jitter derived from them, follow the bubble's
// random sequence. It is added to the root package and to the tests that trials name, which may
// not import the root package.
const seededTokensSource = `package %s

import (
	cryptorand "crypto/rand"
	"math/rand/v2"
)

type mutantTokens struct{}

func (mutantTokens) Read(p []byte) (int, error) {
	for i := range p {
		p[i] = byte(rand.Uint64())
	}
	return len(p), nil
}

func init() { cryptorand.Reader = mutantTokens{} }
`

var errDownloadedToolchain = errors.New("go build cannot overlay a toolchain in the module cache; install this version of Go")

// schedulerFiles returns the files that make trials reproducible, by absolute path. It
// returns an error if the Go installation does not support the overlay.
func schedulerFiles(ctx context.Context, module string, mutants []Mutant) (map[string]string, error) {
	files, err := runtimeFiles(ctx, module, slices.Concat(randomnessEdits, preemptionEdits))
	if err != nil {
		return nil, err
	}
	files[filepath.Join(module, "mutant_tokens.go")] = fmt.Sprintf(seededTokensSource, "redlock")
	for _, dir := range testPackages(mutants) {
		pkg, err := gobuild.ImportDir(filepath.Join(module, dir), 0)
		if err != nil {
			return nil, err
		}
		files[filepath.Join(pkg.Dir, "mutant_tokens_test.go")] = fmt.Sprintf(seededTokensSource, pkg.Name+"_test")
	}
	return files, nil
}

// runtimeFiles returns the files of the standard library with edits applied, by absolute path.
func runtimeFiles(ctx context.Context, module string, edits []Edit) (map[string]string, error) {
	cmd := exec.CommandContext(ctx, "go", "env", "GOROOT", "GOMODCACHE")
	cmd.Dir = module
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("go env: %w", err)
	}
	goroot, cache, _ := strings.Cut(strings.TrimSpace(string(out)), "\n")
	if strings.HasPrefix(goroot, cache+string(filepath.Separator)) {
		return nil, errDownloadedToolchain
	}
	source := filepath.Join(goroot, "src")
	changed, err := (&Mutant{Name: "scheduler", Edits: edits}).apply(newLibrary(source))
	if err != nil {
		return nil, fmt.Errorf("the scheduler overlay does not fit this version of Go: %w", err)
	}
	files := map[string]string{}
	for name, text := range changed {
		files[filepath.Join(source, name)] = text
	}
	return files, nil
}

// checkReproducible returns an error unless two processes record the same history for a plan
// with many timeouts and reconnects.
func (p *program) checkReproducible(ctx context.Context) error {
	path, err := p.chaos()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeoutCause(ctx, trialTimeout, errTooLong)
	defer cancel()
	job := sim.Job{Wire: true, Plan: "long-work", Nodes: nodes, First: 1, Count: 1, Hash: true}
	var hashes [2]string
	for i := range hashes {
		if err := sim.StartProgram(ctx, path, p.environment(), job, func(r sim.Result) { hashes[i] = r.Hash }); err != nil {
			return err
		}
	}
	if hashes[0] != hashes[1] {
		return fmt.Errorf("%s (wire) with seed 1 is not reproducible: its histories have hashes %v", job.Plan, hashes)
	}
	return nil
}
