package nodeset

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/node"
)

const life = time.Minute

// taskFor returns a task that began at time 1.
func taskFor(value any, inFlight bool, copies int) *task {
	return newTask(Leftover{Delete: &node.Command{Value: fmt.Sprint(value)}, Life: life, SetInFlight: inFlight, Copies: copies}, 1)
}

func TestATaskEndsWhenTheKeyIsCertainlyGone(t *testing.T) {
	type answer struct {
		vote node.Vote
		at   time.Duration
		want CleanupState
	}
	for _, c := range []struct {
		name     string
		inFlight bool
		copies   int
		answers  []answer
	}{
		{"deleted", true, 1, []answer{{node.VoteYes, 2, Deleted}}},
		{"two copies", true, 2, []answer{{node.VoteYes, 2, Pending}, {node.VoteYes, 3, Deleted}}},
		{"absent", false, 1, []answer{{node.VoteAbsent, 2, Gone}}},
		{"foreign", false, 1, []answer{{node.VoteError, 2, Pending}, {node.VoteForeign, 3, Gone}}},
		{"a SET in flight for one life after the first reply", true, 1, []answer{
			{node.VoteUnknown, 2, Pending}, {node.VoteAbsent, 10, Pending}, {node.VoteAbsent, life + 9, Pending}, {node.VoteAbsent, life + 10, Gone},
		}},
		{"no reply for two lives", false, 1, []answer{{node.VoteUnknown, 2 * life, Pending}, {node.VoteUnknown, 2*life + 1, Dropped}}},
	} {
		task := taskFor("a", c.inFlight, c.copies)
		for i, a := range c.answers {
			assert.Equal(t, a.want, task.advance(a.vote, a.at), "%s: answer %d", c.name, i)
		}
	}
}

func TestATaskForAQueuedValueLastsUntilTheNodeHasExecutedADelete(t *testing.T) {
	task := taskFor("a", true, 2)
	task.Queued = true
	assert.Equal(t, Pending, task.advance(node.VoteUnknown, 10*life))
	assert.Equal(t, Pending, task.advance(node.VoteError, 20*life))
	assert.Equal(t, Pending, task.advance(node.VoteYes, 30*life))
	assert.Equal(t, Dropped, task.advance(node.VoteUnknown, 32*life))
}

func TestTheQueueMergesTasksAndDropsTheOldest(t *testing.T) {
	var q cleanupQueue
	oldest := taskFor(0, false, 1)
	q.add(oldest)
	added, _ := q.add(taskFor(0, true, 2))
	assert.False(t, added)
	assert.True(t, oldest.SetInFlight)
	assert.Equal(t, 2, oldest.Copies)
	require.Len(t, q.take(1, time.Second), 1)
	for i := 1; i <= maxTasks; i++ {
		_, dropped := q.add(taskFor(i, false, 1))
		require.Equal(t, i == maxTasks, dropped == oldest)
	}
	assert.Equal(t, Pending, q.answered(oldest, node.VoteAbsent, false, time.Second), "a dropped task is not reported again")
	assert.Equal(t, maxTasks, q.byDue.Len())
	assert.Equal(t, "1", q.deletes(0)[0].Value)
}

func TestOutstandingDeletesAreLimited(t *testing.T) {
	var q cleanupQueue
	for i := range maxDeletes + 1 {
		q.add(taskFor(i, false, 1))
	}
	assert.Empty(t, q.take(1, MinBackoff))
	sent := q.take(maxTasks, time.Second)
	require.Len(t, sent, maxDeletes)
	for i, task := range sent {
		_, ok := q.nextDue()
		require.Equal(t, i >= maxDeletes/2, ok, "after %d answers", i)
		require.Equal(t, Deleted, q.answered(task, node.VoteYes, false, time.Second))
	}
	assert.Len(t, q.deletes(0), 1)
}

func TestFailedDeletesBackOffUntilTheNodeRecovers(t *testing.T) {
	var q cleanupQueue
	q.add(taskFor("a", false, 1))
	now, _ := q.nextDue()
	for _, want := range []time.Duration{10, 20, 40, 80, 160, 320, 640, 1000, 1000} {
		q.answered(q.take(1, now)[0], node.VoteUnknown, false, now)
		due, _ := q.nextDue()
		assert.Equal(t, want*time.Millisecond, due-now)
		now = due
	}
	q.expedite(now - time.Second)
	assert.Len(t, q.take(1, now-time.Second), 1)
}

func TestADeleteThatRacedTheSetIsRepeated(t *testing.T) {
	var q cleanupQueue
	q.add(taskFor("a", true, 1))
	task := q.take(1, time.Second)[0]
	assert.False(t, q.setAnswered("other", time.Second))
	assert.True(t, q.setAnswered("a", time.Second))
	assert.Equal(t, Pending, q.answered(task, node.VoteAbsent, true, time.Second))
	require.Len(t, q.take(1, 2*time.Second), 1)
	assert.Equal(t, Gone, q.answered(task, node.VoteAbsent, false, 2*time.Second))
}

func TestRechecksArePaced(t *testing.T) {
	var q cleanupQueue
	for i := range 3 {
		q.add(taskFor(i, true, 1))
	}
	for _, task := range q.take(3, time.Second) {
		q.answered(task, node.VoteAbsent, true, time.Second)
	}
	for i := range 3 {
		now := 2*time.Second + time.Duration(i)*minRecheckGap
		assert.Len(t, q.take(3, now), 1)
		q.expedite(now)
		assert.Empty(t, q.take(3, now+minRecheckGap-1))
	}
}
