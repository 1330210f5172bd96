package main

import (
	"bytes"
	"context"
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
)

// A build compiles the binaries of one mutated source tree, each on first use.
type build struct {
	chaos func() (path string, err error)           // the chaos program
	tests func(dir string) (path string, err error) // the test binary of the package in dir
}

// newBuild returns a build of the module with the changed files, which writes its output to folder.
// name identifies the build in errors, and scheduler is the result of [schedulerFiles] or nil.
func newBuild(ctx context.Context, module, folder, name string, files, scheduler map[string]string) (*build, error) {
	if err := os.Mkdir(folder, 0o777); err != nil {
		return nil, err
	}
	overlay, err := writeOverlay(module, folder, files, scheduler)
	if err != nil {
		return nil, err
	}
	lazyBuild := func(output, source string, args ...string) func() (string, error) {
		return sync.OnceValues(func() (string, error) {
			program := filepath.Join(folder, output)
			cmd := exec.CommandContext(ctx, "go", append(args, "-o", program, "-overlay", overlay, "-ldflags=-s -w")...)
			cmd.Args = append(cmd.Args, source)
			cmd.Dir, cmd.Env = module, append(os.Environ(), "CGO_ENABLED=0")
			if out, err := cmd.CombinedOutput(); err != nil {
				return "", fmt.Errorf("%s does not build: %w\n%s", name, err, out)
			}
			return program, nil
		})
	}
	var mu sync.Mutex
	binaries := map[string]func() (string, error){} // by directory; guarded by mu
	tests := func(dir string) (string, error) {
		mu.Lock()
		if binaries[dir] == nil {
			binaries[dir] = lazyBuild(url.PathEscape(dir)+".test", "./"+dir, "test", "-c", "-vet=off")
		}
		binary := binaries[dir]
		mu.Unlock()
		return binary()
	}
	return &build{chaos: lazyBuild("chaos", "./chaos", "build", "-buildvcs=false"), tests: tests}, nil
}

// A program is a build together with the mutant that its processes activate, if any.
type program struct {
	*build
	module string // root directory of the module
	number int    // number of the mutant; 0 means none
	mark   string // file that exists once the mutated code has run
}

func (p *program) environment() []string {
	return []string{"GOMAXPROCS=1", reachedVariable + "=" + p.mark, fmt.Sprint(numberVariable, "=", p.number)}
}

// wasReached reports whether the mutated code has run.
func (p *program) wasReached() bool {
	_, err := os.Stat(p.mark)
	return err == nil
}

// moduleFolder returns the root directory of the module.
func moduleFolder(ctx context.Context) (string, error) {
	out, err := exec.CommandContext(ctx, "go", "list", "-m", "-f", "{{.Dir}}", "github.com/quorumlock/redlock").Output()
	if err != nil {
		return "", fmt.Errorf("go list: %w (run this command inside the repository)", err)
	}
	return strings.TrimSpace(string(bytes.TrimSpace(out))), nil
}
