package nodelist_test

import (
	"fmt"
	"math/rand/v2"
	"net/url"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/redis/nodelist"
)

type syntax = func(string) ([]nodelist.Address, error)

var syntaxes = []syntax{nodelist.ParseFile, nodelist.ParseValue}

// A node is what an address means.
type node struct {
	addr, password string
	db             int
	tls            bool
}

func parse(s syntax, text string) (nodes []node, err error) {
	list, err := s(text)
	for _, a := range list {
		nodes = append(nodes, node{a.Addr, a.Password, a.DB, a.TLSConfig != nil})
	}
	return nodes, err
}

func TestListsAsPeopleWriteThem(t *testing.T) {
	want := []node{{addr: "a:1"}, {addr: "b:2"}, {addr: "c:3"}}
	for _, text := range []string{
		"redis://a:1,redis://b:2,redis://c:3",
		"redis://a:1, redis://b:2 ,redis://c:3,\r",
		"a:1\nb:2\nc:3\n",
		"a:1 b:2\tc:3",
		"REDIS://a:1/;b:2/0;\u00a0c:3\u200b",
		"# nodes\n\nredis://a:1  # zone a\nredis://b:2 # ask ops@example.com\n#redis://:secret@old:4\nc:3\t#c",
		"a:1,b:2,c:3 #redis://:secret@old:4",
		"a:1,b:2,c:3 # since 10:30 (see https://wiki:8443/locks)",
		"a:1 # zone a, rack 1\rb:2 # was old:4\r# not x:8, y:9\rc:3",
		"\ufeff'[\"a:1\", \"b:2\", \"c:3\"]'\n",
		`"redis://a:1,redis://b:2,redis://c:3"`,
		"[\n  \"redis://a:1\",\n  \"b:2\",\n  'c:3'\n]\n",
		"- redis://a:1\n- b:2\n  - c:3",
		"valkey://a:1,VALKEY://b:2,c:3",
		"---\n- redis://a:1\n- b:2\n- c:3\n...\n",
		"nodes:\n  - redis://a:1\n  - b:2\n  - c:3\n",
		"# locks\r\n--- # prod\r\n\r\nlock_nodes: # three\r\n# zone a\r\n- a:1\r\n- b:2\r\n- c:3",
		"nodes: [a:1, b:2, c:3]",
	} {
		for _, s := range syntaxes {
			got, err := parse(s, text)
			require.NoError(t, err, text)
			assert.Equal(t, want, got, text)
		}
	}
}

func TestSeparatorsThatArePartOfAnAddress(t *testing.T) {
	for _, c := range []struct {
		syntax syntax
		text   string
		want   []node
	}{
		{nodelist.ParseFile, "redis://u:x,y@a:1,redis://u:x,y@b:2", []node{{addr: "a:1", password: "x,y"}, {addr: "b:2", password: "x,y"}}},
		{nodelist.ParseValue, "redis://:x;y'@a:1;b:2", []node{{addr: "a:1", password: "x;y'"}, {addr: "b:2"}}},
		{nodelist.ParseValue, "redis://:x@y@a:1", []node{{addr: "a:1", password: "x@y"}}},
		{nodelist.ParseValue, "redis://u:x,y@a:1,redis://:1,y@b:2", []node{{addr: "a:1", password: "x,y"}, {addr: "b:2", password: "1,y"}}},
		{nodelist.ParseValue, "redis://u:1;y@a:1;redis://:x@y;z@b:2", []node{{addr: "a:1", password: "1;y"}, {addr: "b:2", password: "x@y;z"}}},
		{nodelist.ParseValue, "UNIX:///my run/a;b b:2;unix:/c;c:3", []node{{addr: "/my run/a;b"}, {addr: "b:2"}, {addr: "/c"}, {addr: "c:3"}}},
		{nodelist.ParseValue, "a:1,#old:4,b:2", []node{{addr: "a:1"}, {addr: "b:2"}}},
		{nodelist.ParseValue, "unix:///my run/a@1 unix:///b , [::1]:3 # c", []node{{addr: "/my run/a@1"}, {addr: "/b"}, {addr: "[::1]:3"}}},
	} {
		got, err := parse(c.syntax, c.text)
		require.NoError(t, err, c.text)
		assert.Equal(t, c.want, got, c.text)
	}
}

func TestErrorsGiveThePositionAndTheFix(t *testing.T) {
	for text, want := range map[string]string{
		"Lock servers\na:1":                         "line 1, entry 1: not an address",
		"a:1\n\nb":                                  "line 3: not an address: write redis://HOST:PORT",
		"a:1,b:2,http://c":                          "line 1, entry 3: the address has a scheme other than",
		"a:1\nredis://b:port":                       "line 2: the address does not parse",
		"---\nnodes:\n- a:1\n- b":                   "line 4: not an address",
		"prod:\n- a:1\ntest:\n- b:2":                "line 3: not an address: the port is missing, or this is a YAML key",
		"a:\nb:2\nc:3":                              "line 1: not an address: the port is missing",
		"a:\n[::1]:2\nredis://[::2]":                "line 1: not an address: the port is missing",
		"---\n- a:1\n---\n- b:2":                    "line 3: a second YAML document",
		"a:65536":                                   "from 1 to 65535",
		"redis://a:1#zone":                          "put a space before a comment",
		"REDLOCK_NODES=redis://a:1":                 "variable assignment",
		"locks:secret@a:1":                          "must start with redis://",
		"redis://a:1,locks:secret@b:2":              "one address or two",
		"redis://locks:secret@a,locks:secret@b":     "one address or two",
		"redis://locks:12,#secret@a":                "one address or two",
		"redis://locks:12,secret@a":                 "one address or two",
		"redis://:secret@a;:secret@b":               "one address or two",
		"redis://a?client_name=x,locks:secret@b":    "the next address lacks redis://",
		"redis://a?db=1&protocol=%":                 "the option protocol=",
		"unix:///a|unix:///b":                       "two URLs run together",
		"unix:///a /b":                              "line 1, entry 2: not an address",
		"a:1 # rack 1, b:2":                         "line 1: the list contains a # that hides an address",
		"redis://locks:12 #secret@a:1":              "percent-encode",
		strings.Repeat("a:1\n", redlock.MaxNodes+1): "line 65: too many nodes",
	} {
		_, err := nodelist.ParseFile(text)
		require.ErrorContains(t, err, want, text)
		assert.NotContains(t, err.Error(), "secret")
	}
	_, err := nodelist.ParseValue("a:1,b")
	assert.ErrorContains(t, err, "address 2: not an address")
}

func TestAListThatMayLackANodeIsRefused(t *testing.T) {
	for want, texts := range map[string][]string{
		"empty entry": {
			",b:2", "a:1,,c:3", "a:1, ,c:3", "a:1;;c:3", "a:1,,", `",b:2"`, `["a:1", ""]`, `"" "b:2"`, "[\n'a:1',\n,\n'c:3']",
			"nodes:\n- \n- b:2", "- a:1\n- ", "- a:1\n- # zone b\n- c:3", "unix:///a,,unix:///c", "unix:///a;,unix:///c",
		},
		"hides an address": {"a:1 # zone a b:2", "a:1 # zone a redis://b\n", "a:1 #a;b:2", "a:1 # zone a, b:2,\nc:3", "a:1\n,# zone b,b:2"},
	} {
		for _, text := range texts {
			for _, s := range syntaxes {
				_, err := s(text)
				assert.ErrorContains(t, err, want, text)
			}
		}
	}
	for _, text := range []string{"a:1,b:2,", `"a:1,b:2,"`, "a:1,\n\nb:2,\n", "a:1,#old:4,b:2", "a:1\n# old:4,,\n", "redis://:x,,y@a:1\n"} {
		_, err := nodelist.ParseValue(text)
		assert.NoError(t, err, text)
	}
}

func TestACommentDoesNotHideAnEmptyEntry(t *testing.T) {
	for _, text := range []string{"a:1,,c:3 #production", ",b:2 # zone b", "a:1,,c:3 #production\nd:4", "a:1,,c:3\n# production"} {
		for _, s := range syntaxes {
			_, err := s(text)
			assert.ErrorContains(t, err, "empty entry", text)
		}
	}
}

func TestASliceOfURLsIsNotSplit(t *testing.T) {
	nodes, err := nodelist.Options([]string{"redis://u:1,x;y@a:1", "unix:///run/a,b", "redis://:x@y,,z@c?client_name=x,y", ""})
	require.NoError(t, err)
	require.Len(t, nodes, 3)
	assert.Equal(t, "1,x;y", nodes[0].Password)
	assert.Equal(t, "/run/a,b", nodes[1].Addr)
	assert.Equal(t, []string{"x@y,,z", "x,y"}, []string{nodes[2].Password, nodes[2].ClientName})

	_, err = nodelist.Options([]string{"#x:8,y:9", "a:1"})
	assert.ErrorContains(t, err, "URL 1 of 2", "y:9 is part of the comment")
}

func TestUnencodedPasswordsAreExplainedAndNeverShown(t *testing.T) {
	for _, special := range []string{"/", "#", "%", "?", " ", "^", `"`, "ü", " #", "x,#"} {
		for _, start := range []string{"qqq", "123"} { // digits can be mistaken for a port
			_, err := nodelist.ParseValue("redis://a:1,redis://locks:" + start + special + "zzz@b:2")
			require.ErrorContains(t, err, "address 2: the password contains", "%q", start+special)
			assert.ErrorContains(t, err, "percent-encode")
			assert.ErrorIs(t, err, nodelist.ErrEncode)
			assert.NotRegexp(t, "qqq|123|zzz", err.Error())
		}
	}
}

func pick[T any](random *rand.Rand, choices ...T) T { return choices[random.IntN(len(choices))] }

// randomPassword mixes special characters with "zq" and "77", which no error message contains.
func randomPassword(random *rand.Rand) (password string) {
	for range 1 + random.IntN(4) {
		password += pick(random, "zq", "77", "") + pick(random, strings.Split(`/#,;%? @:"'[]\&=+-ü`, "")...)
	}
	return password + "zq"
}

// randomNode returns a node and one way to write its address.
func randomNode(random *rand.Rand, port int) (node, string) {
	n := node{addr: fmt.Sprintf("%s:%d", pick(random, "lock-a", "10.0.0.1", "[::1]", "a.example.com"), port)}
	if random.IntN(3) == 0 {
		return n, n.addr
	}
	n.db, n.tls = random.IntN(3), random.IntN(2) == 0
	scheme, credentials := "redis://", ""
	if n.tls {
		scheme = pick(random, "rediss://", "valkeys://")
	}
	if random.IntN(2) == 0 {
		n.password = randomPassword(random)
		credentials = "locks:" + strings.ReplaceAll(url.QueryEscape(n.password), "+", "%20") + "@"
	}
	return n, fmt.Sprintf("%s%s%s/%d", scheme, credentials, n.addr, n.db)
}

func TestRandomFormattingNeverChangesTheNodes(t *testing.T) {
	random := rand.New(rand.NewPCG(3, 4))
	for range 2000 {
		var want []node
		text := pick(random, "", "\n", "# nodes\n", "  ", "\ufeff")
		for port := range 1 + random.IntN(5) {
			n, address := randomNode(random, 7000+port)
			quote := pick(random, "", "", `"`, "'")
			want = append(want, n)
			text += quote + address + quote + pick(random, ",", ", ", " , ", ";", " ", "\t", "\n", "\r\n", ",\n\n", "  # zone a\n", "\n# redis://:x@old\n")
		}
		got, err := parse(pick(random, syntaxes...), text)
		require.NoError(t, err, text)
		require.Equal(t, want, got, text)
	}
}

func TestRandomUnencodedPasswordsAreReadCorrectlyOrRejected(t *testing.T) {
	random := rand.New(rand.NewPCG(5, 6))
	accepted := 0
	for range 5000 {
		password := randomPassword(random)
		if strings.Contains(password, "%77") { // a valid escape
			continue
		}
		text := "redis://a:1,redis://locks:" + password + "@b:2,redis://c:3"
		got, err := parse(pick(random, syntaxes...), text)
		if err != nil {
			require.ErrorContains(t, err, "percent-encode", text)
			require.NotRegexp(t, "zq|77", err.Error())
			continue
		}
		accepted++
		require.Equal(t, []node{{addr: "a:1"}, {addr: "b:2", password: password}, {addr: "c:3"}}, got, text)
	}
	assert.Greater(t, accepted, 500)
}

func TestACommentDoesNotHideTheNextElementOfASlice(t *testing.T) {
	_, err := nodelist.ParseSlice([]string{"a:1\n# zone b", "b:2"})
	require.ErrorContains(t, err, "hides an address")
}
