package nodelist_test

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/internal/redis/nodelist"
)

func parseGroup(t *testing.T, url string) nodelist.Address {
	t.Helper()
	list, err := nodelist.ParseValue(url)
	require.NoError(t, err)
	require.Len(t, list, 1)
	require.True(t, list[0].IsGroup())
	require.False(t, list[0].IsCluster())
	return list[0]
}

func TestASentinelGroupIsOneAddressWithTwoLogins(t *testing.T) {
	a := parseGroup(t, "valkey://watcher:one@s1:26379/3?master_name=locks&addr=s2:26379&username=locker&password=t%26w@o&protocol=2")

	assert.Equal(t, "locks", a.MasterName)
	assert.Equal(t, []string{"s1:26379", "s2:26379"}, a.Seeds)
	assert.Equal(t, []string{"watcher", "one"}, []string{a.SentinelOptions.Username, a.SentinelOptions.Password})
	assert.Equal(t, []string{"locker", "t&w@o"}, []string{a.Username, a.Password})
	assert.Equal(t, 3, a.DB)
	assert.Equal(t, 2, a.Protocol)

	_, err := nodelist.Options([]string{a.URL})
	assert.ErrorContains(t, err, "does not support a Sentinel group")
}

func TestAnAddressWithOptionsSurvivesTheJSONEncoder(t *testing.T) {
	const url = "redis://s1:26379?master_name=locks&addr=s2:26379&password=secret"
	encoded, err := json.Marshal([]string{url})
	require.NoError(t, err)
	require.NotContains(t, string(encoded), "&")

	assert.Equal(t, url, parseGroup(t, string(encoded)).URL)
	assert.NotContains(t, nodelist.Redact(string(encoded)), "secret")
}

func TestTheTimeoutsForSentinelsAreShortUnlessTheAddressSetsThem(t *testing.T) {
	for options, want := range map[string]time.Duration{
		"":                                 500 * time.Millisecond,
		"&dial_timeout=0&read_timeout=-1":  500 * time.Millisecond,
		"&dial_timeout=2s&read_timeout=2s": 2 * time.Second,
	} {
		sentinels := parseGroup(t, "redis://s1:26379?master_name=locks"+options).SentinelOptions
		assert.Equal(t, want, sentinels.DialTimeout, options)
		assert.Equal(t, want, sentinels.ReadTimeout, options)
	}
}

func TestEachServerOfAGroupIsVerifiedByTheRightName(t *testing.T) {
	a := parseGroup(t, "rediss://s1:26379?master_name=locks&addr=s2:26379")
	for addr, want := range map[string]string{"s1:26379": "s1", "s2:26379": "s2", "m:6379": "m", "10.0.0.1:6379": "s1"} {
		assert.Equal(t, want, a.Server(addr).TLSConfig.ServerName, addr)
	}
}

func TestMistakesInASentinelAddressAreNamedWithoutThePassword(t *testing.T) {
	const group = "redis://s1:26379?master_name=locks"
	for text, want := range map[string]string{
		group + "&replica_only=true":                "locks need the master",
		group + "&route_by_latency=1":               "locks need the master",
		group + "&route_randomly=true":              "locks need the master",
		group + "&master_name=other":                "master_name= must be given once",
		"redis://s1:26379?master_name=":             "master_name= must be given once",
		group + "?password=secret":                  "runs into the next option",
		group + "%26password=secret":                "runs into the next option",
		group + "&addr=redis://s2:1":                "one HOST:PORT",
		group + "&addr=s2:1,s3:1&password=secret":   "addr= for each further server",
		"redis://s1:1?master=locks&password=secret": "master=.*master_name=NAME",
		group + "&cluster=true":                     "either a Cluster or a Sentinel group",
		group + "&addr=s2":                          "one HOST:PORT",
		group + "&addr=:26379":                      "one HOST:PORT",
		"unix:///s.sock?master_name=locks":          "no socket path",
		"redis://s1:1,s2:1?master_name=locks":       "one URL.*&addr=",
		"redis+sentinel://s1:1?master_name=locks":   "write redis://.*master_name=NAME",
		group + "&username=u&ssl=true&password=x":   "option ssl= is unknown",
		group + "&password=secret+secret":           "%2B",
		group + "&password=x&secret=secret":         "& is %26",
		group + "&password=secret#secret":           "# is %23",
		group + "&password=secret%secret":           "% is %25",
		group + "&sentinel_password=secret":         "option sentinel_password= is unknown",
		group + ",redis://s2:1?master_name=locks":   "same master_name",
		"redis://:secret/x@s1:1?master_name=locks":  "/ is %2F",
	} {
		_, err := nodelist.ParseSlice(strings.Split(text, ","))
		require.Error(t, err, text)
		assert.Regexp(t, want, err.Error(), text)
		assert.NotContains(t, err.Error(), "secret", text)
	}
}
