package status_test

import (
	"testing"

	"github.com/quorumlock/redlock/internal/testkit/sampling"
	"github.com/quorumlock/redlock/internal/testkit/testenv"
)

func TestMain(m *testing.M) {
	testenv.Clear()
	sampling.CollectLessOften()
	m.Run()
}
