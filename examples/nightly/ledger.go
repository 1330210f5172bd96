package main

import "sync"

// A ledger is the store that the job writes to. It records which periods are done, because the
// lock only prevents concurrent runs. In a real store, write this record in the same
// transaction as the job's results.
//
// The ledger also counts runs and overlaps for the example's verdict.
type ledger struct {
	mu       sync.Mutex
	doneBy   map[string]string // the server that completed each period; guarded by mu
	working  int               // runs in progress; guarded by mu
	runs     int               // runs started; guarded by mu
	overlaps int               // runs started during another run; guarded by mu
}

// done returns the server that completed the period, or "" if none has.
func (l *ledger) done(period string) string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.doneBy[period]
}

// begin records the start of a run. The caller must call the returned function with the server's
// name, or with "" if the run did not complete.
func (l *ledger) begin(period string) (end func(by string)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.runs++
	if l.working > 0 {
		l.overlaps++
	}
	l.working++
	return func(by string) {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.working--
		if by == "" {
			return
		}
		if l.doneBy == nil {
			l.doneBy = make(map[string]string)
		}
		l.doneBy[period] = by
	}
}

// counts returns the number of runs, and how many of them started during another run.
func (l *ledger) counts() (runs, overlaps int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.runs, l.overlaps
}
