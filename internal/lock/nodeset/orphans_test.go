package nodeset

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/quorumlock/redlock/internal/lock/token"
)

// expired is a linger time that has passed as soon as a value is removed.
const expired = -time.Hour

func TestOrphansAreReferenceCountedAndLinger(t *testing.T) {
	for linger, want := range map[time.Duration]bool{time.Hour: true, expired: false} {
		o := Orphans{linger: linger}
		assert.False(t, o.Has("a"))
		o.Add("a")
		o.Add("a")
		o.Remove("a")
		assert.True(t, o.Has("a"))
		o.Remove("a")
		assert.Equal(t, want, o.Has("a"))
	}
}

func TestAnOrphanThatIsAddedAgainSurvivesPruning(t *testing.T) {
	o := Orphans{linger: time.Hour}
	for _, v := range []token.Value{"again", "once"} {
		o.Add(v)
		o.Remove(v)
	}
	o.Add("again")
	for i := range maxLingering { // prunes both removals
		v := token.Value(fmt.Sprint(i))
		o.Add(v)
		o.Remove(v)
	}
	assert.True(t, o.Has("again"))
	assert.False(t, o.Has("once"))
	assert.Len(t, o.values, maxLingering+1)
}
