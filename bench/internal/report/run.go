package report

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// UserServers is the value of Run.Nodes for a run on the user's own servers.
const UserServers = "urls"

// A Run is one execution of a benchmark command.
type Run struct {
	Command  string    `json:"command"` // command line that reproduces the run
	Date     time.Time `json:"date"`
	Took     string    `json:"took"`
	Machine  Machine   `json:"machine"`
	Nodes    string    `json:"nodes"`    // "process", "embedded" or UserServers
	Versions []Param   `json:"versions"` // the commit first, then Go, the libraries and the server
	Quick    bool      `json:"quick"`    // too short for reliable timings
	Sections []Section `json:"sections"`

	// Clients describes the configuration of each client by name.
	Clients []Param `json:"clients,omitempty"`

	// Unfinished names the requested scenarios that failed or did not run to the end.
	Unfinished []string `json:"unfinished,omitempty"`
}

// A Section is one table of a scenario's results.
type Section struct {
	Name    string   `json:"name"`
	Title   string   `json:"title"`
	About   string   `json:"about"` // describes the method
	Samples []Sample `json:"samples"`

	// Notes explain how to interpret the figures. Unlike About, they are also printed to the
	// terminal.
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

// Update copies the sections of a later run into r, with a note that says how they were
// measured. A section replaces the section of the same name. A new section follows its
// predecessor in the later run, or is appended if it has none.
func (r *Run) Update(later *Run) {
	origin := fmt.Sprintf("This table is from a separate run on %s (%s, %d cores) at commit %s: `%s`.",
		later.Date.Format(time.DateOnly), later.Machine.Processor, later.Machine.Cores, later.Versions[0].Value, later.Command)
	next := len(r.Sections)
	for _, s := range later.Sections {
		s.Notes = append(slices.Clone(s.Notes), origin)
		if i := slices.IndexFunc(r.Sections, func(old Section) bool { return old.Name == s.Name }); i >= 0 {
			r.Sections[i], next = s, i+1
		} else {
			r.Sections, next = slices.Insert(r.Sections, next, s), next+1
		}
		r.Unfinished = slices.DeleteFunc(r.Unfinished, func(name string) bool { return name == s.Name })
	}
	r.Clients = later.Clients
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

// distinct returns names without duplicates and empty strings, in the original order.
func distinct(names []string) []string {
	var all []string
	for _, name := range names {
		if name != "" && !slices.Contains(all, name) {
			all = append(all, name)
		}
	}
	return all
}

// Caveats returns warnings about the reliability of the run's figures.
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
