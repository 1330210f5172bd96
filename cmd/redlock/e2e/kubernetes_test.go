package e2e_test

import (
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v3"
)

// A workloadSpec has the security settings and mounts of a StatefulSet, Deployment, Job or CronJob.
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
