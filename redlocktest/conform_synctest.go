package redlocktest

import (
	"testing"
	"testing/synctest"

	"github.com/quorumlock/redlock/node"
)

// ConformSynctest is like [Conform], but runs each subtest in its own [testing/synctest]
// bubble, so the result does not depend on the machine's speed. open is called inside the
// bubble and must return a node that does no real I/O.
func ConformSynctest(t *testing.T, open func(t *testing.T) node.Node) {
	for _, r := range rules() {
		t.Run(r.says, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { r.check(newSubject(t, open(t))) })
		})
	}
}
