package fence

import (
	"testing"
	"unsafe"

	"github.com/stretchr/testify/assert"
)

func TestAStaleErrorsNameSurvivesTheReuseOfItsBytes(t *testing.T) {
	buffer := []byte("first")
	err := compare("claim", unsafe.String(&buffer[0], len(buffer)), 1, 2)
	copy(buffer, "later")
	assert.Equal(t, &StaleError{Name: "first", Token: 1, Have: 2}, err)
}
