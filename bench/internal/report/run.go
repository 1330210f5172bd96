package report

import (
	"slices"
	"strings"
	"time"
)

// UserServers is the kind of nodes of a run on the user's own servers.
const UserServers = "urls"

// A Run is one execution of a benchmark command.
type Run struct {
	Command  string    `json:"command"` // reproduces the run
	Date     time.Time `json:"date"`
	Took     string    `json:"took"`
	Machine  Machine   `json:"machine"`
	Nodes    string    `json:"nodes"`    // "process", "embedded" or UserServers
	Versions []Param   `json:"versions"` // of Go, the libraries and the server
	Quick    bool      `json:"quick"`    // too short for reliable timings
	Sections []Section `json:"sections"`

	// Clients describes the configuration of each client by name.
	Clients []Param `json:"clients,omitempty"`

	// Unfinished names the requested scenarios that failed or did not run to the end.
	Unfinished []string `json:"unfinished,omitempty"`
}

// A Section is what one scenario measured.
type Section struct {
	Name    string   `json:"name"`
	Title   string   `json:"title"`
	About   string   `json:"about"` // describes the method
	Samples []Sample `json:"samples"`

	// Notes are needed to read the figures, so the terminal shows them too.
	Notes []string `json:"notes,omitempty"`
}

// Section returns a section by name, or nil.
func (r *Run) Section(name string) *Section {
	for i := range r.Sections {
		if r.Sections[i].Name == name {
			return &r.Sections[i]
		}
	}
	return nil
}

// subjects returns the clients in the order in which they appear.
func (r *Run) subjects() []string {
	var all []string
	for i := range r.Sections {
		all = append(all, r.Sections[i].subjects()...)
	}
	return distinct(all)
}

// subjects returns the clients in the order in which they appear.
func (s *Section) subjects() []string {
	var all []string
	for i := range s.Samples {
		all = append(all, s.Samples[i].Subject)
	}
	return distinct(all)
}

// distinct returns the names that are not empty, each once.
func distinct(names []string) []string {
	var all []string
	for _, name := range names {
		if name != "" && !slices.Contains(all, name) {
			all = append(all, name)
		}
	}
	return all
}

// Caveats returns sentences that limit how the run's figures can be used.
func (r *Run) Caveats() []string {
	var caveats []string
	if len(r.Unfinished) > 0 {
		caveats = append(caveats, "The run is incomplete. Unfinished scenarios: "+strings.Join(r.Unfinished, ", ")+".")
	}
	if r.Nodes != "process" && r.Nodes != UserServers {
		caveats = append(caveats, "The nodes were embedded in the benchmark process, so only counts are meaningful.")
	} else if r.Quick {
		caveats = append(caveats, "This was a quick run: counts are valid, but timings are not reliable.")
	}
	return caveats
}

// Failures describes each wrong prediction on one line.
func (r *Run) Failures() []string { return r.lines((*Sample).Fails) }

// Missed describes each missed target on one line.
func (r *Run) Missed() []string {
	return r.lines(func(s *Sample) bool { return s.Want != nil && s.Want.Target && !s.Met() })
}

// Checked returns the number of predictions.
func (r *Run) Checked() int {
	return len(r.lines(func(s *Sample) bool { return s.Want != nil && !s.Want.Target }))
}

// Targets returns the number of targets.
func (r *Run) Targets() int {
	return len(r.lines(func(s *Sample) bool { return s.Want != nil && s.Want.Target }))
}

func (r *Run) lines(which func(*Sample) bool) []string {
	var lines []string
	for i := range r.Sections {
		for j := range r.Sections[i].Samples {
			if s := &r.Sections[i].Samples[j]; which(s) {
				lines = append(lines, r.Sections[i].describe(s))
			}
		}
	}
	return lines
}
