package nodeset

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/quorumlock/redlock/internal/lock/token"
)

// release adds and removes a reference to value, as a round of deletes does.
func release(o *Orphans, value token.Value) {
	o.Add(value)
	o.Remove(value)
}

func TestARemovedOrphanLingersAndIsThenForgotten(t *testing.T) {
	const linger = 10 * time.Second
	for age := time.Duration(0); age <= linger; age += time.Second { // of the generation that it joins
		synctest.Test(t, func(t *testing.T) {
			var o Orphans
			o.init(linger)
			releaseOthers := func(d time.Duration) {
				for range d / time.Second {
					time.Sleep(time.Second)
					release(&o, "other")
				}
			}
			release(&o, "other")
			releaseOthers(age)
			assert.False(t, o.Has("a"))

			release(&o, "a")
			releaseOthers(linger)
			assert.True(t, o.Has("a"), "age %v", age)
			releaseOthers(2 * linger)
			assert.False(t, o.Has("a"), "age %v", age)
		})
	}
}

func TestOrphansForgetOnlyTheValuesWithoutReferences(t *testing.T) {
	var o Orphans
	o.init(time.Hour)
	o.Add("twice")
	release(&o, "twice")
	release(&o, "again")
	o.Add("again")
	release(&o, "once")

	for i := range 2 * maxLingering {
		if i == maxLingering {
			assert.True(t, o.Has("once"))
		}
		release(&o, token.Value(fmt.Sprint(i)))
	}
	assert.True(t, o.Has("twice"))
	assert.True(t, o.Has("again"))
	assert.False(t, o.Has("once"))
	assert.Len(t, o.references, 2)
}
