//go:build unix

package run

import (
	"context"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/quorumlock/redlock"
)

func TestAReleaseDuringAnExtensionIsNotLoggedAsAFailure(t *testing.T) {
	k := newKeeper(&invocation{}, nil)
	k.noteExtension(context.Background(), redlock.ExtendedInfo{Err: redlock.ErrReleased})
	assert.Empty(t, k.extensionErrs)
	k.noteExtension(context.Background(), redlock.ExtendedInfo{Err: redlock.ErrNoQuorum})
	assert.Len(t, k.extensionErrs, 1)
}
