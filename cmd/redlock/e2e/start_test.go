package e2e_test

import (
	"errors"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/internal/testbed/process"
)

// BenchmarkStart measures the time from starting a command to its job's first output. It alternates
// between the bare job and the job under each lock tool on this machine. It includes etcdctl if
// Debian's etcd-client and etcd-server are in PATH.
//
//	go test -run '^$' -bench Start -benchtime 200x ./cmd/redlock/e2e
func BenchmarkStart(b *testing.B) {
	masters := fleet(process.Nodes(b, 3, process.Config{AppendOnly: true}))
	redlock := build(b)
	commands := map[string][]string{
		"alone":   nil,
		"flock":   {"flock", filepath.Join(b.TempDir(), "lock")},
		"redlock": {redlock, "run", "-nodes", masters.urls(), "-node-timeout", "1s", "lock"},
	}
	if etcd, err := exec.LookPath("etcd"); err == nil {
		commands["etcdctl"] = []string{"etcdctl", "--endpoints", startEtcd(b, etcd), "lock", "lock"}
	}
	took := map[string][]time.Duration{}
	for b.Loop() {
		for name, command := range commands {
			took[name] = append(took[name], timeToStart(b, slices.Concat(command, []string{"echo", "runs"})))
		}
	}
	b.ReportMetric(0, "ns/op") // hide the default metric, which sums all commands
	for name, all := range took {
		slices.Sort(all)
		b.ReportMetric(float64(all[len(all)/2].Microseconds())/1000, name+"-ms")
	}
}

// timeToStart returns the time until the command writes something.
func timeToStart(b *testing.B, command []string) time.Duration {
	r, w, err := os.Pipe()
	require.NoError(b, err)
	defer r.Close()
	cmd := exec.Command(command[0], command[1:]...)
	cmd.Stdout = w
	began := time.Now()
	require.NoError(b, cmd.Start())
	require.NoError(b, w.Close())
	_, err = io.ReadFull(r, make([]byte, 1))
	took := time.Since(began)
	require.NoError(b, errors.Join(err, cmd.Wait()), command)
	return took
}

// startEtcd starts a single-member etcd, the fastest configuration, and returns its address.
func startEtcd(b *testing.B, program string) string {
	urls := make([]string, 2)
	for i := range urls {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		require.NoError(b, err)
		urls[i] = "http://" + l.Addr().String()
		require.NoError(b, l.Close())
	}
	etcd, err := process.StartChild(exec.Command(program, "--data-dir", b.TempDir(), "--log-level", "error",
		"--listen-client-urls", urls[0], "--advertise-client-urls", urls[0],
		"--listen-peer-urls", urls[1], "--initial-advertise-peer-urls", urls[1], "--initial-cluster", "default="+urls[1]))
	require.NoError(b, err)
	b.Cleanup(func() { _ = etcd.Kill() })
	require.Eventually(b, func() bool {
		return exec.Command("etcdctl", "--endpoints", urls[0], "endpoint", "health").Run() == nil
	}, limit, 100*time.Millisecond)
	return urls[0]
}
