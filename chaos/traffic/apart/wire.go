package apart

import (
	"encoding/json"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/quorumlock/redlock/chaos/cluster"
	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/plan"
	"github.com/quorumlock/redlock/chaos/traffic/work"
)

// The program that runs the plan and a client's process send each other lines of JSON.
// Each is written by one call before the writer goes on, so that a process that is
// killed loses only what it had not written yet.

// A hello is the first line that the process reads: what it is.
type hello struct {
	Client      int               `json:"client"`
	Incarnation int               `json:"incarnation"`
	Origin      clockOrigin       `json:"origin"` // when the true clock read zero
	Calls       int               `json:"calls"`  // numbers of calls that are used up
	Clients     int               `json:"clients"`
	Rate        float64           `json:"rate"` // of its clock
	Wall        time.Duration     `json:"wall"` // how far its time of day is ahead
	Contacts    []cluster.Contact `json:"contacts"`
}

// An order is each line after it. One of its fields is set; Number is that of the order
// to be confirmed, or of the question that Answer answers.
type request struct {
	Number int               `json:"number,omitempty"`
	Answer *history.Event    `json:"answer,omitempty"`
	Begin  *round            `json:"begin,omitempty"`
	End    bool              `json:"end,omitempty"`  // the round: release everything
	Shut   bool              `json:"shut,omitempty"` // the gate
	Open   bool              `json:"open,omitempty"` // the gate
	Clock  *work.ClockChange `json:"clock,omitempty"`
	Leave  bool              `json:"leave,omitempty"` // shut down and exit
}

type round struct {
	Plan *plan.Plan `json:"plan"`
	Seed uint64     `json:"seed"`
}

// A message is a line from the process. One of its fields is set, and Attempts, which
// counts all attempts of this incarnation so far.
type message struct {
	Attempts int64          `json:"attempts,omitempty"`
	Event    *history.Event `json:"event,omitempty"` // with its time
	Ask      *storeRequest  `json:"ask,omitempty"`
	Done     int            `json:"done,omitempty"`   // the order of that Number was carried out
	Caught   bool           `json:"caught,omitempty"` // a worker that is about to write waits at the gate
	Use      *history.Use   `json:"use,omitempty"`    // with Done of End
}

// A question is for the store, which all processes share.
type storeRequest struct {
	Number int           `json:"number"`
	Access history.Event `json:"access"` // see work.Store
}

// A lineWriter writes values as lines, each by one call.
type lineWriter struct {
	mu sync.Mutex
	to io.Writer // guarded by mu
}

func (l *lineWriter) write(v any) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.writeLocked(v)
}

func (l *lineWriter) writeLocked(v any) error {
	data, err := json.Marshal(v)
	if err != nil {
		panic(fmt.Sprintf("apart: %v", err)) // plain data
	}
	_, err = l.to.Write(append(data, '\n'))
	return err
}
