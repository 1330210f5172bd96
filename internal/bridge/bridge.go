// Package bridge gives other packages of this module the operations of the client that are not
// part of its public API. They are the methods of type bridged in package redlock.
package bridge

import "fmt"

// Extend returns a *redlock.Client with those operations. Package redlock sets Extend when it is
// initialized, so this package cannot name its types. Each caller converts the result to an
// interface with the methods that it needs.
var Extend func(client fmt.Stringer) fmt.Stringer
