//go:build unix

package fleettest

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// A Report is the result of "redlock status -json -metrics-file".
type Report struct {
	Output
	Jobs    map[string]JobStatus // by name
	Nodes   []NodeStatus
	Metrics string // the content of the file
}

// A JobStatus is a job in the output of "redlock status -json".
type JobStatus struct {
	Name, Health, Problem, Schedule string
	Periods                         []PeriodStatus
	Holder                          string
	HolderPeriod                    string `json:"holder_period"`
}

// A NodeStatus is a node in the output of "redlock status -json".
type NodeStatus struct {
	Node, Error string
	Up          bool
}

// A PeriodStatus is one period of a [JobStatus].
type PeriodStatus struct {
	ID, State, Owner, Reason string
	Attempts                 int
	Started, Ended           time.Time
	RecordedFailure          bool `json:"recorded_failure"`
}

// States returns the states of the periods, newest first, as in "due missed done".
func (j JobStatus) States() string {
	var states []string
	for _, p := range j.Periods {
		states = append(states, p.State)
	}
	return strings.Join(states, " ")
}

// Status runs "redlock status" with the words of flags and the job names, and checks its exit
// status.
func (f *Fleet) Status(want int, flags string, names ...string) Report {
	f.t.Helper()
	file := filepath.Join(f.t.TempDir(), "jobs.prom")
	output := f.Run(want, "status -json "+flags, append([]string{"-metrics-file", file}, names...)...)
	metrics, err := os.ReadFile(file)
	require.NoError(f.t, err)

	var document struct {
		Jobs  []JobStatus
		Nodes []NodeStatus
	}
	require.NoError(f.t, json.Unmarshal([]byte(output.Stdout), &document))
	report := Report{Output: output, Jobs: map[string]JobStatus{}, Nodes: document.Nodes, Metrics: string(metrics)}
	for _, job := range document.Jobs {
		require.NotContains(f.t, report.Jobs, job.Name, "a job is listed twice")
		report.Jobs[job.Name] = job
	}
	return report
}

// RequireStates checks the exit status of "redlock status" and the states for one job. It returns
// the job's periods.
func (f *Fleet) RequireStates(want int, name, states string) []PeriodStatus {
	f.t.Helper()
	job := f.Status(want, "", name).Jobs[name]
	require.Equal(f.t, states, job.States())
	assert.Equal(f.t, want == 0, job.Problem == "", job.Problem)
	return job.Periods
}
