package history

// A Mix counts how clients used tickets and lock sets.
type Mix struct {
	Transfers      int `json:"transfers,omitempty"`       // successful calls of Resume
	Doubles        int `json:"doubles,omitempty"`         // tickets that were sent to two receivers
	Dropped        int `json:"dropped,omitempty"`         // tickets that were sent to nobody
	TicketReleases int `json:"ticket_releases,omitempty"` // successful calls of ReleaseTicket
	Sets           int `json:"sets,omitempty"`            // successful calls for several names
	SetWaits       int `json:"set_waits,omitempty"`       // calls that waited for a name while they held another
}

// MixLabels describe the results of [Mix.Counts], in the same order.
var MixLabels = [...]string{
	"transfers", "duplicated tickets", "dropped tickets", "released tickets", "lock sets", "waits holding part of a set",
}

// Counts returns the fields of m.
func (m *Mix) Counts() [len(MixLabels)]int {
	return [...]int{m.Transfers, m.Doubles, m.Dropped, m.TicketReleases, m.Sets, m.SetWaits}
}

// Reaches reports whether every count of m is at least the corresponding count of floors.
func (m *Mix) Reaches(floors Mix) bool {
	least := floors.Counts()
	for i, count := range m.Counts() {
		if count < least[i] {
			return false
		}
	}
	return true
}

// Add adds the counts of other.
func (m *Mix) Add(other Mix) {
	m.Transfers += other.Transfers
	m.Doubles += other.Doubles
	m.Dropped += other.Dropped
	m.TicketReleases += other.TicketReleases
	m.Sets += other.Sets
	m.SetWaits += other.SetWaits
}

// Follow adds the event e to the counts.
func (m *Mix) Follow(e *Event) {
	switch {
	case e.Kind == Resumed:
		m.Transfers++
	case e.Kind == Detached && e.Count > 1:
		m.Doubles++
	case e.Kind == Detached && e.Count == 0:
		m.Dropped++
	case e.Kind == TicketReleased && e.Class == OK:
		m.TicketReleases++
	case e.Kind == HoldsAll:
		m.Sets++
	case e.Kind == WaitsHolding:
		m.SetWaits++
	}
}
