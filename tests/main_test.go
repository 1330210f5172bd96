package tests

import (
	"testing"

	"github.com/quorumlock/redlock/internal/testkit/sampling"
)

func TestMain(m *testing.M) {
	sampling.CollectLessOften()
	m.Run()
}
