package redlocktest_test

import (
	"cmp"
	"context"
	"errors"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/quorumlock/redlock/internal/testkit/sampling"
	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/redlocktest"
)

// A wrongNode is a Node with a deliberate bug. If its send function returns true, that function has
// handled the request in place of the Node.
type wrongNode struct {
	*redlocktest.Node
	send  func(n *redlocktest.Node, r *node.Request) bool
	name  string
	close func(n *redlocktest.Node)
}

func (n *wrongNode) Send(r *node.Request) {
	if n.send == nil || !n.send(n.Node, r) {
		n.Node.Send(r)
	}
}

func (n *wrongNode) String() string { return cmp.Or(n.name, n.Node.String()) }

func (n *wrongNode) Close() error {
	if n.close != nil {
		n.close(n.Node)
		return nil
	}
	return n.Node.Close()
}

// sendInstead sends a different command to the node, and answers r with the result.
func sendInstead(n *redlocktest.Node, r *node.Request, c node.Op, value string, ttl time.Duration) bool {
	if r.Begin() {
		n.Send(node.NewRequest(&node.Command{Op: c, Key: r.Key, Value: value, TTL: ttl}, r.Timeout, func(a node.Answer) {
			r.Answer(a)
		}))
	}
	return true
}

// sendChanged executes a modified copy of r's command, and answers r with a modified answer.
func sendChanged(n *redlocktest.Node, r *node.Request, command func(*node.Command), answer func(*node.Answer)) bool {
	c := *r.Command
	command(&c)
	if r.Begin() {
		n.Send(node.NewRequest(&c, r.Timeout, func(a node.Answer) {
			if answer != nil && a.Vote == node.VoteYes {
				answer(&a)
			}
			r.Answer(a)
		}))
	}
	return true
}

// raise raises the request's fencing counter to r.Fence.
func raise(n *redlocktest.Node, r *node.Request) {
	c := *r.Command
	c.Op = node.OpRaise
	n.Send(node.NewRequest(&c, r.Timeout, func(node.Answer) {}))
}

// set stores the request's value without checking whether the key exists.
func set(n *redlocktest.Node, r *node.Request) bool {
	if r.Begin() {
		n.Set(r.Key, r.Value, r.TTL)
		r.Answer(node.Answer{Vote: node.VoteYes})
	}
	return true
}

// wrongNodes lists nodes with one bug each, and the Conform rule that must detect the bug.
var wrongNodes = []struct {
	mistake string
	node    wrongNode
	rule    string
}{
	{"acquire overwrites", wrongNode{send: func(n *redlocktest.Node, r *node.Request) bool {
		return r.Op == node.OpAcquire && set(n, r)
	}}, "acquire leaves a key that is taken as it is"},

	{"acquire of a taken key prolongs it", wrongNode{send: func(n *redlocktest.Node, r *node.Request) bool {
		if value, _, ok := n.Get(r.Key); ok && r.Op == node.OpAcquire {
			n.Set(r.Key, value, r.TTL)
		}
		return false
	}}, "acquire leaves a key that is taken as it is"},

	{"acquire takes our own value for a yes", wrongNode{send: func(n *redlocktest.Node, r *node.Request) bool {
		value, _, _ := n.Get(r.Key)
		return r.Op == node.OpAcquire && value == r.Value && set(n, r)
	}}, "acquire leaves a key that is taken as it is"},

	{"a TTL is taken for seconds", wrongNode{send: func(n *redlocktest.Node, r *node.Request) bool {
		return r.Op == node.OpAcquire && sendInstead(n, r, r.Op, r.Value, 1000*r.TTL)
	}}, "a key expires after its TTL and not before"},

	{"a key expires early", wrongNode{send: func(n *redlocktest.Node, r *node.Request) bool {
		return r.Op == node.OpAcquire && sendInstead(n, r, r.Op, r.Value, r.TTL/2)
	}}, "a key expires after its TTL and not before"},

	{"heal is unknown", wrongNode{send: func(n *redlocktest.Node, r *node.Request) bool {
		return r.Op == node.OpHeal && sendInstead(n, r, 99, r.Value, r.TTL)
	}}, "heal does as acquire does"},

	{"extend does nothing", wrongNode{send: func(n *redlocktest.Node, r *node.Request) bool {
		return r.Op == node.OpExtend && sendInstead(n, r, r.Op, r.Value, time.Millisecond)
	}}, "extend prolongs a key that holds our value"},

	{"extend shortens", wrongNode{send: func(n *redlocktest.Node, r *node.Request) bool {
		value, _, _ := n.Get(r.Key)
		return r.Op == node.OpExtend && value == r.Value && set(n, r)
	}}, "extend never shortens"},

	{"extend creates", wrongNode{send: func(n *redlocktest.Node, r *node.Request) bool {
		_, _, ok := n.Get(r.Key)
		return r.Op == node.OpExtend && !ok && set(n, r)
	}}, "extend never creates"},

	{"extend prolongs whatever is there", wrongNode{send: func(n *redlocktest.Node, r *node.Request) bool {
		if value, _, ok := n.Get(r.Key); ok && r.Op == node.OpExtend {
			n.Set(r.Key, value, r.TTL)
		}
		return false
	}}, "extend leaves a key of another as it is"},

	{"release deletes whatever is there", wrongNode{send: func(n *redlocktest.Node, r *node.Request) bool {
		value, _, ok := n.Get(r.Key)
		return r.Op == node.OpRelease && ok && sendInstead(n, r, r.Op, value, 0)
	}}, "release leaves a key of another as it is"},

	{"release does nothing", wrongNode{send: func(_ *redlocktest.Node, r *node.Request) bool {
		return r.Op == node.OpRelease && r.Begin() && r.Answer(node.Answer{Vote: node.VoteYes})
	}}, "release deletes a key that holds our value"},

	{"mark deletes", wrongNode{send: func(n *redlocktest.Node, r *node.Request) bool {
		return r.Op == node.OpMark && sendInstead(n, r, node.OpRelease, r.Value, 0)
	}}, "mark replaces a key that holds our value, for its TTL"},

	{"mark keeps the old expiry", wrongNode{send: func(n *redlocktest.Node, r *node.Request) bool {
		value, left, ok := n.Get(r.Key)
		if r.Op != node.OpMark || !ok || value != r.Value || !r.Begin() {
			return false
		}
		n.Set(r.Key, r.Mark(), left)
		return r.Answer(node.Answer{Vote: node.VoteYes})
	}}, "mark replaces a key that holds our value, for its TTL"},

	{"numbers repeat", wrongNode{send: func(n *redlocktest.Node, r *node.Request) bool {
		if !r.Op.Sets() || r.Fences == "" {
			return false
		}
		raise(n, r)
		number := n.Fence(r.Fences, r.Stripe) // not incremented, so the token may be a duplicate
		return sendChanged(n, r, func(c *node.Command) { c.Fences = "" }, func(a *node.Answer) { a.Fence = number })
	}}, "acquire and heal give the next number, or more if asked to"},

	{"the number asked for does not matter", wrongNode{send: func(n *redlocktest.Node, r *node.Request) bool {
		return r.Fences != "" && sendChanged(n, r, func(c *node.Command) { c.Fence = 0 }, nil)
	}}, "acquire and heal give the next number, or more if asked to"},

	{"there is one counter", wrongNode{send: func(n *redlocktest.Node, r *node.Request) bool {
		return r.Fences != "" && sendChanged(n, r, func(c *node.Command) { c.Stripe = 0 }, nil)
	}}, "the counters of fences do not depend on each other"},

	{"a refused acquire counts", wrongNode{send: func(n *redlocktest.Node, r *node.Request) bool {
		if _, _, taken := n.Get(r.Key); taken && r.Op == node.OpAcquire && r.Fences != "" {
			raise(n, r)
		}
		return false
	}}, "a refused acquire gives no number"},

	{"number does not ask for the key", wrongNode{send: func(n *redlocktest.Node, r *node.Request) bool {
		if r.Op == node.OpNumber {
			raise(n, r)
		}
		return false
	}}, "number numbers only a key that holds our value"},

	{"extend does not raise the counter", wrongNode{send: func(n *redlocktest.Node, r *node.Request) bool {
		return r.Op == node.OpExtend && r.Fences != "" && sendChanged(n, r, func(c *node.Command) { c.Fence = 0 }, nil)
	}}, "extend raises the counter and gives no number"},

	{"raise does nothing", wrongNode{send: func(_ *redlocktest.Node, r *node.Request) bool {
		return r.Op == node.OpRaise && r.Begin() && r.Answer(node.Answer{Vote: node.VoteYes})
	}}, "raise never lowers the counter"},

	{"swap replaces whatever is there", wrongNode{send: func(n *redlocktest.Node, r *node.Request) bool {
		return r.Op == node.OpSwap && set(n, r)
	}}, "swap replaces the old value or nothing"},

	{"swap replaces nothing", wrongNode{send: func(n *redlocktest.Node, r *node.Request) bool {
		return r.Op == node.OpSwap && sendInstead(n, r, node.OpAcquire, r.Value, r.TTL)
	}}, "swap replaces the old value or nothing"},

	{"swap does not say that it has replaced", wrongNode{send: func(n *redlocktest.Node, r *node.Request) bool {
		return r.Op == node.OpSwap && sendChanged(n, r, func(*node.Command) {}, func(a *node.Answer) { a.Replaced = false })
	}}, "swap replaces the old value or nothing"},

	{"swap gives no number", wrongNode{send: func(n *redlocktest.Node, r *node.Request) bool {
		return r.Op == node.OpSwap && sendChanged(n, r, func(c *node.Command) { c.Fences = "" }, nil)
	}}, "swap gives numbers as acquire does"},

	{"a refused swap counts", wrongNode{send: func(n *redlocktest.Node, r *node.Request) bool {
		if value, _, taken := n.Get(r.Key); taken && r.Op == node.OpSwap && value != r.Old {
			raise(n, r)
		}
		return false
	}}, "swap gives numbers as acquire does"},

	{"swap with MustExist ignores the old value", wrongNode{send: func(n *redlocktest.Node, r *node.Request) bool {
		_, _, taken := n.Get(r.Key)
		return r.MustExist && taken && set(n, r)
	}}, "swap with MustExist sets only a key that holds the old value"},

	{"swap with MustExist issues no fencing token", wrongNode{send: func(n *redlocktest.Node, r *node.Request) bool {
		return r.MustExist && sendChanged(n, r, func(c *node.Command) { c.Fences = "" }, nil)
	}}, "swap with MustExist issues fencing tokens"},

	{"queue takes our own key for another's", wrongNode{send: func(n *redlocktest.Node, r *node.Request) bool {
		value, _, taken := n.Get(r.Key)
		return r.Op == node.OpQueue && taken && value == r.Value && r.Begin() && r.Answer(node.Answer{Vote: node.VoteQueued, Value: value})
	}}, "queue gives a key that is free at once"},

	{"who came last is the first", wrongNode{send: func(n *redlocktest.Node, r *node.Request) bool {
		return r.Op == node.OpQueue && sendChanged(n, r, func(c *node.Command) { c.First = true }, nil)
	}}, "queue waits in order, and release with pass hands the key on"},

	{"release hands nothing on", wrongNode{send: func(n *redlocktest.Node, r *node.Request) bool {
		return r.Op == node.OpRelease && sendInstead(n, r, r.Op, r.Value, 0)
	}}, "queue waits in order, and release with pass hands the key on"},

	{"the next gets the key for as long as the last had it", wrongNode{send: func(n *redlocktest.Node, r *node.Request) bool {
		return r.Op == node.OpQueue && sendChanged(n, r, func(c *node.Command) { c.TTL = time.Minute }, nil)
	}}, "queue waits in order, and release with pass hands the key on"},

	{"release takes nothing out of the queue", wrongNode{send: func(n *redlocktest.Node, r *node.Request) bool {
		return r.Op == node.OpRelease && sendChanged(n, r, func(c *node.Command) { c.TTL = 0 }, nil)
	}}, "a value that waits is passed over after its release"},

	{"a request that waits cannot be withdrawn", wrongNode{send: func(n *redlocktest.Node, r *node.Request) bool {
		return r.Op == node.OpQueue && sendChanged(n, r, func(*node.Command) {}, nil)
	}}, "a value that waits is passed over after its release"},

	{"who asks again is the last", wrongNode{send: func(n *redlocktest.Node, r *node.Request) bool {
		if r.Op == node.OpQueue {
			leave := &node.Command{Op: node.OpRelease, Key: r.Key, Value: r.Value, TTL: r.TTL, Pass: true}
			n.Send(node.NewRequest(leave, r.Timeout, func(node.Answer) {}))
		}
		return false
	}}, "asking again keeps the place and finds a key that came meanwhile"},

	{"first is ignored", wrongNode{send: func(n *redlocktest.Node, r *node.Request) bool {
		return r.First && sendChanged(n, r, func(c *node.Command) { c.First = false }, nil)
	}}, "queue with first waits before all others"},

	{"a request that waits holds up the next", wrongNode{send: oneAfterTheOther()}, "a request that waits holds up no other"},

	{"queue does not wait", wrongNode{send: func(n *redlocktest.Node, r *node.Request) bool {
		return r.Op == node.OpQueue && sendChanged(n, r, func(c *node.Command) { c.Wait = 0 }, nil)
	}}, "a request that waits is answered when its time is over"},

	{"queue does not look at how long the key lives", wrongNode{send: func(n *redlocktest.Node, r *node.Request) bool {
		if _, _, taken := n.Get(r.Key); r.Op != node.OpQueue || !taken || !r.Begin() {
			return false
		}
		n.Send(node.NewRequest(r.Command, r.Timeout, func(a node.Answer) {
			time.AfterFunc(r.Wait, func() { r.Answer(a) })
		}))
		return true
	}}, "a request that waits is answered when its time is over"},

	{"each release hands the key on", wrongNode{send: func(n *redlocktest.Node, r *node.Request) bool {
		return r.Op == node.OpRelease && sendChanged(n, r, func(c *node.Command) { c.Pass = true }, nil)
	}}, "release without pass hands nothing on, the next queue does"},

	{"close forgets requests that wait", wrongNode{send: func(n *redlocktest.Node, r *node.Request) bool {
		_, _, taken := n.Get(r.Key)
		return r.Op == node.OpQueue && taken && r.Begin()
	}}, "close answers a request that waits"},

	{"a beginning of the value is enough", wrongNode{send: func(n *redlocktest.Node, r *node.Request) bool {
		value, _, ok := n.Get(r.Key)
		return r.Op == node.OpRelease && ok && strings.HasPrefix(value, r.Value) && sendInstead(n, r, r.Op, value, 0)
	}}, "extend and release compare the whole value"},

	{"keys end at a zero byte", wrongNode{send: func(n *redlocktest.Node, r *node.Request) bool {
		key, _, _ := strings.Cut(r.Key, "\x00")
		c := &node.Command{Op: r.Op, Key: key, Value: r.Value, TTL: r.TTL}
		if r.Begin() {
			n.Send(node.NewRequest(c, r.Timeout, func(a node.Answer) { r.Answer(a) }))
		}
		return true
	}}, "a key is any bytes"},

	{"values are cut", wrongNode{send: func(n *redlocktest.Node, r *node.Request) bool {
		return sendInstead(n, r, r.Op, r.Value[:min(len(r.Value), 60)], r.TTL)
	}}, "a value is kept whole"},

	{"an unknown operation is a yes", wrongNode{send: func(_ *redlocktest.Node, r *node.Request) bool {
		return r.Op > node.OpRelease && r.Answer(node.Answer{Vote: node.VoteYes})
	}}, "an unknown operation is an error and changes nothing"},

	{"an unknown operation is some error", wrongNode{send: func(_ *redlocktest.Node, r *node.Request) bool {
		return r.Op > node.OpRelease && r.Answer(node.Answer{Vote: node.VoteError, Err: errors.New("what?")})
	}}, "an unknown operation is an error and changes nothing"},

	{"the name shows a password", wrongNode{name: "redis://user:secret@node-1:6379"},
		"the name is stable and shows no password"},

	{"requests overtake each other", wrongNode{send: func(n *redlocktest.Node, r *node.Request) bool {
		if r.Op == node.OpAcquire {
			time.AfterFunc(5*time.Millisecond, func() { n.Send(r) })
		}
		return r.Op == node.OpAcquire
	}}, "requests of one key are carried out in order"},

	{"it never answers a release", wrongNode{send: func(_ *redlocktest.Node, r *node.Request) bool {
		return r.Op == node.OpRelease
	}}, "each of many requests at once is answered"},

	{"it never answers anything", wrongNode{send: func(*redlocktest.Node, *node.Request) bool { return true }},
		"acquire creates a key that is free"},

	{"it sends one request at a time", wrongNode{send: oneAtATime()}, "an answer may lead to the next request"},

	{"it changes the command", wrongNode{send: func(_ *redlocktest.Node, r *node.Request) bool {
		r.Key = "prefix:" + r.Key
		return false
	}}, "a command is left as it was"},

	{"it does not begin requests", wrongNode{send: func(n *redlocktest.Node, r *node.Request) bool {
		return r.Op == node.OpAcquire && sendUnbegun(n, r)
	}}, "a withdrawn request is not carried out"},

	{"it begins requests too late", wrongNode{send: func(n *redlocktest.Node, r *node.Request) bool {
		if r.Op == node.OpAcquire {
			n.Set(r.Key, r.Value, r.TTL)
			time.Sleep(time.Millisecond)
			r.Answer(node.Answer{Vote: node.VoteYes})
		}
		return r.Op == node.OpAcquire
	}}, "a request is either withdrawn or carried out"},

	{"close does nothing", wrongNode{close: func(*redlocktest.Node) {}},
		"close answers what waits and refuses what follows"},

	{"close forgets what waits", wrongNode{
		send: func(n *redlocktest.Node, r *node.Request) bool {
			return r.Op == node.OpAcquire && strings.HasSuffix(r.Key, "7") && r.Begin()
		}},
		"close answers what waits and refuses what follows"},

	{"silence has no end", wrongNode{send: func(n *redlocktest.Node, r *node.Request) bool {
		return sendInstead(n, node.NewRequest(r.Command, time.Hour, func(a node.Answer) { r.Answer(a) }), r.Op, r.Value, r.TTL)
	}}, "a silent node is answered for in time"},

	{"silence is an error", wrongNode{send: func(n *redlocktest.Node, r *node.Request) bool {
		n.Send(node.NewRequest(r.Command, r.Timeout, func(a node.Answer) {
			if a.Vote == node.VoteUnknown {
				a.Vote = node.VoteError
			}
			r.Answer(a)
		}))
		return true
	}}, "a silent node is answered for in time"},

	{"what is withdrawn in a silence was sent", wrongNode{send: func(n *redlocktest.Node, r *node.Request) bool {
		return r.Op == node.OpAcquire && sendUnbegun(n, r)
	}}, "what is withdrawn in a silence is not carried out after it"},

	{"close waits for silence to end", wrongNode{close: func(n *redlocktest.Node) {
		_ = n.Connect(context.Background())
		n.Close()
	}}, "close does not wait for a silent node"},
}

// sendUnbegun executes a request without calling Begin.
func sendUnbegun(n *redlocktest.Node, r *node.Request) bool {
	n.Send(node.NewRequest(r.Command, r.Timeout, func(a node.Answer) { r.Answer(a) }))
	return true
}

// oneAtATime returns a send function that answers requests while it holds the lock that Send needs.
func oneAtATime() func(n *redlocktest.Node, r *node.Request) bool {
	// Fake time does not advance while a goroutine waits for a mutex, so the lock is a
	// channel created inside the bubble.
	lock := sync.OnceValue(func() chan struct{} { return make(chan struct{}, 1) })
	return func(n *redlocktest.Node, r *node.Request) bool {
		lock() <- struct{}{}
		defer func() { <-lock() }()
		n.Send(r)
		return true
	}
}

// oneAfterTheOther returns a send function that delays each request until the previous request has
// been answered.
func oneAfterTheOther() func(n *redlocktest.Node, r *node.Request) bool {
	last := make(chan struct{})
	close(last)
	var mu sync.Mutex
	return func(n *redlocktest.Node, r *node.Request) bool {
		mu.Lock()
		defer mu.Unlock()
		before, answered := last, make(chan struct{})
		last = answered
		go func() {
			<-before
			n.Send(node.NewRequest(r.Command, r.Timeout, func(a node.Answer) {
				r.Answer(a)
				close(answered)
			}))
		}()
		return true
	}
}

const wrongNodeEnv = "REDLOCKTEST_WRONG_NODE"

// TestWrongNode runs in the subprocesses of TestConformFindsMistakes.
func TestWrongNode(t *testing.T) {
	mistake := os.Getenv(wrongNodeEnv)
	if mistake == "" {
		t.Skip("run by TestConformFindsMistakes")
	}
	for _, w := range wrongNodes {
		if w.mistake == mistake {
			redlocktest.ConformSynctest(t, func(t *testing.T) node.Node {
				n := w.node
				n.Node = redlocktest.NewNode("wrong", nil)
				t.Cleanup(func() { n.Node.Close() })
				return &n
			})
			return
		}
	}
	t.Skip("no such mistake")
}

// Each wrong node is tested in a subprocess, because a failed subtest would also fail this test.
func TestConformFindsMistakes(t *testing.T) {
	t.Parallel()
	slots := make(chan struct{}, 6)
	var wg sync.WaitGroup
	defer wg.Wait()
	for i, w := range wrongNodes {
		if sampling.Quick() && i%5 != 0 {
			continue
		}

		rule := strings.ReplaceAll(w.rule, " ", "_")
		child := exec.CommandContext(t.Context(), os.Args[0], "-test.v", "-test.timeout=2m", "-test.run=^TestWrongNode$/^"+rule+"$")
		child.Env = append(os.Environ(), wrongNodeEnv+"="+w.mistake)
		wg.Go(func() {
			slots <- struct{}{}
			defer func() { <-slots }()
			out, err := child.CombinedOutput()
			assert.Error(t, err, "%s: the child passed:\n%s", w.mistake, out)
			assert.Contains(t, string(out), "--- FAIL: TestWrongNode/"+rule+" ", "%s: the child failed otherwise:\n%s", w.mistake, out)
			// A goroutine left in the bubble fails the child too, but logs no assertion.
			assert.Regexp(t, `(?m)^ +(conform\w*|subject)\.go:\d+: `, string(out), w.mistake)
		})
	}
}

func TestAnsweringTwiceIsHarmless(t *testing.T) {
	t.Parallel()
	redlocktest.ConformSynctest(t, func(t *testing.T) node.Node {
		n := redlocktest.NewNode("node-1", nil)
		t.Cleanup(func() { n.Close() })
		return &wrongNode{Node: n, send: func(n *redlocktest.Node, r *node.Request) bool {
			if r.Op == node.OpQueue { // this wrapper cannot park a request
				return false
			}
			if r.Begin() {
				n.Send(node.NewRequest(r.Command, r.Timeout, func(a node.Answer) {
					r.Answer(a)
					r.Answer(node.Answer{Vote: node.VoteUnknown, Err: errors.New("again")})
				}))
			}
			return true
		}}
	})
}
