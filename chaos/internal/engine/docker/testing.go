package docker

import (
	"os"
	"testing"

	"github.com/quorumlock/redlock/internal/testbed"
)

const (
	// imageEnv selects the image for tests. docker-compose.yml reads the same variable.
	imageEnv = "REDLOCK_IMAGE"

	testImage = "redlock-chaos:test" // built by chaos/internal/engine/docker/image
)

// Need returns the image for tests: the value of the environment variable REDLOCK_IMAGE, or by
// default the image that the script "image" in this folder builds. If Docker or the image is
// missing, Need skips the test, or fails it if REDLOCK_REQUIRE contains "docker".
func Need(tb testing.TB) (image string) {
	tb.Helper()
	if image = os.Getenv(imageEnv); image == "" {
		image = testImage
	}
	pool, err := connect()
	if err == nil {
		err = (&Engine{pool: pool}).Has(image)
	}
	testbed.Need(tb, "docker", err)
	return image
}
