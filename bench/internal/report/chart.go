package report

// A chart describes how to draw a section: a row for each client, and a column for each
// value of a parameter.
type chart struct {
	section string
	title   string
	about   string  // subtitle
	columns string  // parameter whose values are the columns
	rows    string  // with one client, the parameter that labels the rows; empty for no chart
	only    []Param // with several clients, only samples with these parameters are shown
	to      string  // quantity at which a bar ends, printed beside the bar
	from    string  // quantity at which a bar starts on a log scale; empty for linear bars from zero
}

// file returns the chart's file name for the named run.
func (c *chart) file(run string) string { return run + "-" + c.section + ".png" }

var charts = []chart{
	{
		section: "commands", columns: "N", rows: "what", to: "total",
		title: "Commands per lock, by node count",
		about: "Commands received, summed over all nodes, without the watch of a long hold.",
	},
	{
		section: "commands-lone", columns: "N", rows: "what", to: "total",
		title: "Commands for a lone job and for a wait, by node count",
		about: "Commands received, including PINGs and the watch, summed over all nodes. Measured in simulated time.",
	},
	{
		section: "workload-total", columns: "commands", rows: "N", to: "measured/s",
		title: "Commands per second for the workload, by node count",
		about: "Summed over all nodes. Executed commands include the calls inside scripts.",
	},
	{
		section: "price", columns: "N", to: "sent for a lock",
		title: "Commands to acquire and release a lock, by node count",
		about: "Commands sent, summed over all nodes. Lower is better.",
	},
	{
		section: "throughput", columns: "goroutines", to: "pairs/s",
		title: "Throughput without contention",
		about: "Locks acquired and released per second, on five nodes unless noted. Higher is better.",
	},
	{
		section: "faults", columns: "fault", from: "p50", to: "p99",
		only:  []Param{{"step", "acquire"}, {"goroutines", "16"}},
		title: "Acquire latency with one faulty node out of five",
		about: "From the median (dot) to the 99th percentile (number), with 16 goroutines. Lower is better.",
	},
	{
		section: "outage", columns: "three are", from: "first error", to: "first error",
		title: "Time to the first error with three faulty nodes out of five",
		about: "Lower is better.",
	},
	{
		section: "contention", columns: "waiters", rows: "hold", to: "locks/s",
		only:  []Param{{"hold", "2ms"}},
		title: "Throughput of one contended lock",
		about: "Acquisitions per second, on five local nodes and with a 2 ms hold unless noted. Higher is better.",
	},
	{
		section: "contention-far", columns: "waiters", to: "locks/s",
		title: "Throughput of one contended lock with a 10 ms round trip",
		about: "Acquisitions per second with a 2 ms hold, on five nodes unless noted. Higher is better.",
	},
	{
		section: "availability", columns: "each node down", rows: "N", from: "without, a year", to: "without, a year",
		title: "Expected time per year without a quorum, by node count",
		about: "Computed for nodes that fail independently. Lower is better.",
	},
}
