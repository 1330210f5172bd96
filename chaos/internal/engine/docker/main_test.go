package docker_test

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	api "github.com/ory/dockertest/v3/docker"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/internal/engine/docker"
)

// helperEnv names an image. If it is set, the test binary calls runHelper instead of running tests.
const helperEnv = "REDLOCK_DOCKER_HELPER"

func TestMain(m *testing.M) {
	if image := os.Getenv(helperEnv); image != "" {
		runHelper(image)
	}
	m.Run()
}

// runHelper starts a container, prints the engine's run ID, waits until standard input is closed,
// and panics.
func runHelper(image string) {
	e, err := docker.Open()
	if err == nil {
		_, err = e.Start(context.Background(), docker.Config{Image: image})
	}
	if err != nil {
		fmt.Println(err)
		os.Exit(1)
	}
	fmt.Println(e.Run())
	_, _ = io.ReadAll(os.Stdin)
	panic("as a test may")
}

func TestNothingIsLeftBehindWhateverEndsTheProgram(t *testing.T) {
	image := docker.Need(t)
	foreign := startUnrelated(t, image)
	for _, how := range []string{"panics", "is killed", "is interrupted"} {
		t.Run(how, func(t *testing.T) {
			self, err := os.Executable()
			require.NoError(t, err)
			helper := exec.Command(self)
			helper.Env = append(os.Environ(), helperEnv+"="+image)
			stdin, err := helper.StdinPipe()
			require.NoError(t, err)
			stdout, err := helper.StdoutPipe()
			require.NoError(t, err)
			require.NoError(t, helper.Start())
			run, err := bufio.NewReader(stdout).ReadString('\n')
			require.NoError(t, err)
			run = strings.TrimSpace(run)
			require.Len(t, resourcesOf(t, run), 2, "a container and a network of %q", run)

			switch how {
			case "panics":
				require.NoError(t, stdin.Close())
			case "is killed":
				require.NoError(t, helper.Process.Kill())
			case "is interrupted": // the helper has no SIGINT handler
				require.NoError(t, helper.Process.Signal(syscall.SIGINT))
			}
			_ = helper.Wait()
			require.Eventually(t, func() bool { return len(resourcesOf(t, run)) == 0 }, time.Minute, 50*time.Millisecond)
		})
	}
	client, err := api.NewClientFromEnv()
	require.NoError(t, err)
	it, err := client.InspectContainer(foreign)
	require.NoError(t, err, "a container of somebody else")
	require.True(t, it.State.Running)
}

// startUnrelated starts a container without this package's label, which cleanup must not remove.
func startUnrelated(t *testing.T, image string) (id string) {
	t.Helper()
	client, err := api.NewClientFromEnv()
	require.NoError(t, err)
	c, err := client.CreateContainer(api.CreateContainerOptions{Config: &api.Config{Image: image}})
	require.NoError(t, err)
	t.Cleanup(func() {
		require.NoError(t, client.RemoveContainer(api.RemoveContainerOptions{ID: c.ID, Force: true, RemoveVolumes: true}))
	})
	require.NoError(t, client.StartContainer(c.ID, nil))
	return c.ID
}
