package clientprocess

import (
	"encoding/json"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/cluster"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
	"github.com/quorumlock/redlock/chaos/internal/ourlock/traffic/worker"
)

// The parent process, which runs the plan, and each client process exchange JSON lines. Every line
// is sent with one unbuffered write, so killing a process loses no line that it has already sent.

// A hello is the first line from the parent. It configures the client process.
type hello struct {
	Client      int               `json:"client"`
	Incarnation int               `json:"incarnation"`
	Origin      clockOrigin       `json:"origin"` // the zero point of true time
	Calls       int               `json:"calls"`  // highest call number of earlier incarnations
	Clients     int               `json:"clients"`
	Rate        float64           `json:"rate"` // rate of the client's clock
	Wall        time.Duration     `json:"wall"` // offset of the client's wall clock
	Contacts    []cluster.Contact `json:"contacts"`
}

// A request is any line from the parent after the hello. Besides Number, exactly one field is set.
// Number identifies the request in the child's confirmation or, if Answer is set, the storeRequest
// that is being answered.
type request struct {
	Number int                 `json:"number,omitempty"`
	Answer *history.Event      `json:"answer,omitempty"`
	Begin  *round              `json:"begin,omitempty"`
	End    bool                `json:"end,omitempty"`  // end the round and release all locks
	Shut   bool                `json:"shut,omitempty"` // shut the gate, which blocks workers
	Open   bool                `json:"open,omitempty"` // open the gate
	Clock  *worker.ClockChange `json:"clock,omitempty"`
	Leave  bool                `json:"leave,omitempty"` // shut down and exit
}

type round struct {
	Plan *plan.Plan `json:"plan"`
	Seed uint64     `json:"seed"`
}

// A message is a line from the client process. Attempts is the total number of attempts of this
// incarnation so far. The other fields are set according to the type of the message.
type message struct {
	Attempts int64          `json:"attempts,omitempty"`
	Event    *history.Event `json:"event,omitempty"` // an event, timestamped by the child
	Ask      *storeRequest  `json:"ask,omitempty"`
	Done     int            `json:"done,omitempty"`   // number of the request that has completed
	Caught   bool           `json:"caught,omitempty"` // a worker is blocked at the gate before a write
	Use      *history.Use   `json:"use,omitempty"`    // resource usage; sent when an End request completes
}

// A storeRequest asks the parent process to read or write the shared store.
type storeRequest struct {
	Number int           `json:"number"`
	Access history.Event `json:"access"` // see worker.Store
}

// A lineWriter writes each value as a JSON line, with a single Write call.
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
		panic(fmt.Sprintf("apart: %v", err)) // the message types can always be encoded
	}
	_, err = l.to.Write(append(data, '\n'))
	return err
}
