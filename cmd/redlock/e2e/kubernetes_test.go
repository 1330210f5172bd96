package e2e_test

import (
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v4"

	"github.com/quorumlock/redlock/internal/testbed/process"
	"github.com/quorumlock/redlock/internal/testkit/recipe"
)

// A workloadSpec has the security settings, variables and mounts of a StatefulSet, Deployment, Job or CronJob.
type workloadSpec struct {
	Job      *struct{ Spec workloadSpec } `yaml:"jobTemplate"`
	Template struct {
		Spec struct {
			Security struct {
				NonRoot bool                  `yaml:"runAsNonRoot"`
				Seccomp struct{ Type string } `yaml:"seccompProfile"`
			} `yaml:"securityContext"`
			Containers []struct {
				Args   []string
				Env    []struct{ Name, Value string }
				Mounts []struct {
					Name string
					Path string `yaml:"mountPath"`
				} `yaml:"volumeMounts"`
				Security struct {
					Escalation   *bool `yaml:"allowPrivilegeEscalation"`
					Capabilities struct{ Add, Drop []string }
				} `yaml:"securityContext"`
			}
		}
	}
}

// readWorkload returns the first object in a manifest that has containers.
func readWorkload(t *testing.T, file string) workloadSpec {
	t.Helper()
	documents := yaml.NewDecoder(strings.NewReader(read(t, deploy+file)))
	for {
		var object struct{ Spec workloadSpec }
		require.NoError(t, documents.Decode(&object))
		if job := object.Spec.Job; job != nil {
			return job.Spec
		}
		if len(object.Spec.Template.Spec.Containers) > 0 {
			return object.Spec
		}
	}
}

func TestKubernetesPodsSetWhatTheRestrictedPolicyRequires(t *testing.T) {
	for _, file := range []string{"cronjob.yaml", "masters.yaml", "status.yaml"} {
		pod := readWorkload(t, file).Template.Spec
		assert.True(t, pod.Security.NonRoot, file)
		assert.Equal(t, "RuntimeDefault", pod.Security.Seccomp.Type, file)
		require.NotEmpty(t, pod.Containers, file)
		for _, container := range pod.Containers {
			assert.Equal(t, new(false), container.Security.Escalation, file)
			assert.Equal(t, []string{"ALL"}, container.Security.Capabilities.Drop, file)
			assert.Empty(t, container.Security.Capabilities.Add, file)
		}
	}
}

// Kubernetes applies the first rule that matches.
func TestKubernetesDoesNotRetryAnUnrecordedJobAfterAnEviction(t *testing.T) {
	assert.Equal(t, "FailJob", setting(t, "cronjob.yaml", `- action: (\w+)`))
	assert.Equal(t, "73", setting(t, "cronjob.yaml", `onExitCodes: .*values: \[(.*)\]`))
}

func TestDeploymentsPinTheMinorVersionOfTheirImages(t *testing.T) {
	for _, file := range []string{"cronjob.yaml", "masters.yaml", "status.yaml", "../../docker-compose.yml"} {
		images := regexp.MustCompile(`(?m)^\s*image: \S+`).FindAllString(read(t, deploy+file), -1)
		require.NotEmpty(t, images, file)
		for _, image := range images {
			assert.Regexp(t, `\w:v?\d+\.\d+`, image, file)
		}
	}
}

func TestKubernetesExporterReadsTheVolumeThatStatusWrites(t *testing.T) {
	containers := readWorkload(t, "status.yaml").Template.Spec.Containers
	require.Len(t, containers, 2)
	status, exporter := containers[0], containers[1]
	require.Len(t, status.Mounts, 1)
	assert.Equal(t, status.Mounts, exporter.Mounts)

	args := schedulers(t)["kubernetes"].status
	directory := path.Dir(args[slices.Index(args, "-metrics-file")+1])
	assert.Equal(t, directory, status.Mounts[0].Path)
	assert.Contains(t, exporter.Args, "--collector.textfile.directory="+directory)
}

// prefixOf returns REDLOCK_PREFIX of the first container in a manifest.
func prefixOf(t *testing.T, file string) string {
	t.Helper()
	for _, variable := range readWorkload(t, file).Template.Spec.Containers[0].Env {
		if variable.Name == "REDLOCK_PREFIX" {
			return variable.Value
		}
	}
	return ""
}

func TestKubernetesAndTheImageHaveThePrefixOfTheCrontab(t *testing.T) {
	want := setting(t, "env", `export REDLOCK_PREFIX=(\S+)`)
	assert.Equal(t, want, prefixOf(t, "cronjob.yaml"))
	assert.Equal(t, want, prefixOf(t, "status.yaml"))
	assert.Equal(t, want, setting(t, "Dockerfile", `ENV REDLOCK_PREFIX=(.*)`))
}

func TestKubernetesAndCronShareAJobOnTheMastersOfTheManifest(t *testing.T) {
	masters := fleet(process.Nodes(t, 3, readMasterContainer(t).config()))
	day := recentMonday().Format(time.DateOnly)
	settle := func(scheduler, prefix string) string {
		args := schedulers(t)[scheduler].args
		flags := args[1 : len(args)-1]
		c := masters.asLockUser(t, slices.Concat([]string{"once", "-prefix", prefix, "-for", day}, flags, []string{deploy + "run"})...)

		assert.Zero(t, c.run())
		return c.output()
	}

	assert.Equal(t, "settling "+day+"\n", settle("kubernetes", prefixOf(t, "cronjob.yaml")))
	assert.Empty(t, settle("cron", setting(t, "env", `export REDLOCK_PREFIX=(\S+)`)))
}

// The stand-in for kubectl logs the arguments of exec, as the API server does, and runs that command.
// As in a cluster, the command gets standard input only with -i, and none of the caller's variables.
func TestKubernetesDoctorGetsItsPasswordOutsideTheAuditLog(t *testing.T) {
	h := &host{T: t, root: t.TempDir()}
	h.env = []string{h.relocate("PATH=/usr/local/bin:/usr/bin:/bin")}
	auditLog := h.write("/audit.log", "")
	h.write("/usr/local/bin/openssl", "#!/bin/sh\necho secret")
	h.write("/usr/local/bin/redlock", "#!/bin/sh\necho $1 as $REDLOCK_DOCTOR_USER")
	h.write("/usr/local/bin/kubectl", `#!/bin/sh
		test "$1" = exec || exit 0
		echo "$@" >>`+auditLog+`
		test "$2" = -i || exec </dev/null
		until test "$1" = --; do shift; done
		shift
		exec env -i PATH="$PATH" "$@"`)

	said := h.run(0, recipe.Blocks(t, oncePage, "From Kubernetes")[0])

	assert.Equal(t, "doctor as :secret\n", said)
	assert.NotContains(t, read(t, auditLog), "secret")
}
