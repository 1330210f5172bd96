package tests

import (
	"testing"

	"github.com/quorumlock/redlock/internal/testkit/testenv"
)

func TestMain(m *testing.M) {
	testenv.CollectLessOften()
	m.Run()
}
