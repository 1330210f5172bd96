package testenv_test

import (
	"os"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/quorumlock/redlock/internal/testkit/testenv"
)

func TestClearRemovesOnlySettings(t *testing.T) {
	settings := []string{"REDLOCK_NODES", "REDLOCK_BENCH_URLS", "REDLOCK_TOKEN", "REDLOCK_FUTURE_FLAG", "redlock_prefix"}
	others := []string{"REDLOCK_REQUIRE", "REDLOCK_FULL_SEARCH", "REDLOCK_SOAK", "DOCKER_HOST"}
	for _, name := range slices.Concat(settings, others) {
		t.Setenv(name, "a=b")
	}

	testenv.Clear()

	for _, name := range settings {
		_, isSet := os.LookupEnv(name)
		assert.False(t, isSet, name)
	}
	for _, name := range others {
		assert.Equal(t, "a=b", os.Getenv(name), name)
	}
}
