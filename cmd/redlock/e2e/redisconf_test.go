package e2e_test

import (
	"maps"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v4"

	"github.com/quorumlock/redlock/internal/testkit/recipe"
)

// dataSettings returns the directives, in the syntax of redis.conf, that are not about access or paths.
func dataSettings(directives []string) []string {
	other := regexp.MustCompile(`^(bind|protected-mode|dir|user|requirepass) `)
	return slices.DeleteFunc(directives, other.MatchString)
}

// directivesOf converts the arguments of redis-server to the syntax of redis.conf.
func directivesOf(args []string) []string {
	var directives []string
	for _, arg := range args {
		if directive, ok := strings.CutPrefix(arg, "--"); ok {
			directives = append(directives, directive)
			continue
		}
		if arg == "" {
			arg = `""`
		}
		directives[len(directives)-1] += " " + arg
	}
	return directives
}

func TestEveryExampleHasTheSamePersistenceAndEviction(t *testing.T) {
	want := dataSettings(recipe.Lines(recipe.File(t, recipe.RedisConf)))
	assert.Subset(t, want, []string{"appendonly yes", "appendfsync always", "maxmemory-policy noeviction"})
	assert.ElementsMatch(t, want, dataSettings(directivesOf(readMasterContainer(t).Args)), "masters.yaml")

	var compose struct {
		Services map[string]struct{ Command []string }
	}
	require.NoError(t, yaml.Unmarshal([]byte(recipe.File(t, "docker-compose.yml")), &compose))
	require.NotEmpty(t, compose.Services)
	for name, service := range compose.Services {
		assert.ElementsMatch(t, want, dataSettings(directivesOf(service.Command)), name)
	}
}

func TestRedisConfExplainsEveryPermissionOfTheLockUser(t *testing.T) {
	var explained []string
	for _, row := range regexp.MustCompile(`(?m)^#   [a-z].*`).FindAllString(recipe.File(t, recipe.RedisConf), -1) {
		explained = append(explained, regexp.MustCompile(`[+&][\w|:*]+`).FindAllString(row, -1)...)
	}
	granted := slices.DeleteFunc(recipe.SetUser(t, "locks"), func(rule string) bool { return rule[0] != '+' && rule[0] != '&' })
	assert.ElementsMatch(t, granted, explained)
}

const asDoctor = "redlock doctor -doctor-user doctor:" + recipe.DoctorPassword

// findings returns the level and ID of each finding in a report of doctor. It omits those that any
// test can cause: the servers share a host and have just started, and NTP may be slewing the clock.
func findings(report string) (found []string) {
	for _, match := range regexp.MustCompile(`(?m)^([A-Z]+) +(?:A\d )?(\w+)`).FindAllStringSubmatch(report, -1) {
		if !slices.Contains([]string{"hosts", "young", "rate"}, match[2]) {
			found = append(found, match[1]+" "+match[2])
		}
	}
	return found
}

func TestEveryCommandWorksOnRedisConf(t *testing.T) {
	h := startHost(t)
	h.restartAll() // the users must survive this

	// A waiter queues behind a holder, which then hands the lock over.
	holder := h.shell("exec redlock run -fencing lock sh -c 'echo runs; exec sleep 600'").start()
	holder.awaitJob(t)
	waiter := h.shell("exec redlock run -fencing -wait 10m lock echo runs").start()
	eventually(t, "the waiter is queued", func() bool { return strings.Contains(h.run(0, "redlock inspect -all"), "1, next") })
	require.NoError(t, syscall.Kill(holder.Pid(), syscall.SIGTERM))
	require.Zero(t, waiter.end())

	h.run(0, "redlock once -period month job true")
	undo := commandLine.FindString(h.run(0, "redlock skip -for next -reason holiday job"))
	assert.Contains(t, h.run(0, "redlock status job"), "holiday")
	assert.Contains(t, undo, "redlock unlock")
	h.run(0, strings.ReplaceAll(undo, h.root, "")) // run relocates the path of the nodes file again
	assert.NotContains(t, h.run(0, "redlock status job"), "holiday")

	require.NoError(t, h.admin(h.masters[0]).FlushAll(t.Context()).Err())
	h.run(0, "redlock repair")
	assert.Empty(t, findings(h.run(0, asDoctor+" -scan")))
	h.run(0, "redlock plan")
	h.run(0, "redlock forget -yes -force job")
	assert.Contains(t, h.run(1, "redlock status"), "no job has a record")
	h.assertNothingWasDenied()
}

func TestRedisConfAllowsADatabaseAndAClientName(t *testing.T) {
	h := startHost(t)
	h.run(0, `sed -i 's|$|/1?client_name=settle|' /etc/redlock/nodes; redlock run lock true; `+asDoctor)
	h.assertNothingWasDenied()
}

func TestTheDoctorUserCannotReadTheAdministratorsPassword(t *testing.T) {
	settings := startHost(t).run(0, "REDISCLI_AUTH="+recipe.DoctorPassword+" redis-cli --user doctor CONFIG GET '*'")
	assert.Contains(t, settings, "requirepass")
	assert.NotContains(t, settings, recipe.AdminPassword)
}

func TestFencedLocksAndCountersSurviveTheRestartOfEveryNode(t *testing.T) {
	assertFencedLockSurvives(t, startHost(t))
}

func assertFencedLockSurvives(t *testing.T, h *host) {
	holder := h.shell("exec redlock run -fencing lock sh -c 'echo $REDLOCK_FENCE; exec sleep 600'").start()
	holder.awaitJob(t)
	token := strings.TrimSpace(holder.output())
	var clients []*redis.Client
	for _, s := range h.masters {
		clients = append(clients, h.login(s, "locks", recipe.LocksPassword))
	}
	isStoredEverywhere := func() bool {
		for _, client := range clients {
			hasLock := client.Get(t.Context(), "locks:lock").Err() == nil
			counters := client.HGetAll(t.Context(), "locks:redlock:fences").Val()
			if !hasLock || !slices.Contains(slices.Collect(maps.Values(counters)), token) {
				return false
			}
		}
		return true
	}
	eventually(t, "every node has the lock and its counter", isStoredEverywhere)

	for range 2 {
		h.restartAll()
		require.True(t, isStoredEverywhere())
		h.run(75, "redlock run lock true")
	}

	require.NoError(t, syscall.Kill(holder.Pid(), syscall.SIGTERM))
	h.run(0, "redlock run -fencing -wait 1m lock sh -c 'test $REDLOCK_FENCE -gt "+token+"'")
}

// administrator returns the line of redis.conf that defines the default user.
func administrator(t *testing.T) string {
	return "user " + strings.Join(recipe.SetUser(t, "default")[2:], " ")
}

func TestDoctorWarnsAboutADisabledDefaultUser(t *testing.T) {
	report := startHost(t, administrator(t), "user default off").run(0, asDoctor)
	assert.Equal(t, []string{"WARN replay"}, findings(report))
}

func TestADisabledDefaultUserThatKeepsItsPermissionsLosesNothing(t *testing.T) {
	advice := regexp.MustCompile("keep the permissions with `(.*?)`").FindStringSubmatch(recipe.File(t, runbook))
	require.NotNil(t, advice)
	h := startHost(t, administrator(t), advice[1])
	assert.Empty(t, findings(h.run(0, asDoctor)))
	assertFencedLockSurvives(t, h)
}
