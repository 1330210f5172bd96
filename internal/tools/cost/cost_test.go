package cost_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/quorumlock/redlock/internal/tools/cost"
)

// The benchmark's tests compare the predictions with the client.

func TestAnExtensionThatIsDueAsTheJobEndsIsNotCounted(t *testing.T) {
	for _, c := range []struct{ ttl, job, want int }{{30, 5, 0}, {30, 10, 0}, {30, 11, 1}, {30, 60, 5}, {30, 61, 6}, {20, 60, 8}} {
		w := cost.Workload{TTL: time.Duration(c.ttl) * time.Second, Duration: time.Duration(c.job) * time.Second}
		assert.Equal(t, c.want, w.Extensions(), "%+v", c)
	}
}

func TestContendersAreSpreadEvenly(t *testing.T) {
	w := cost.Workload{Jobs: 30, Duration: time.Minute, TTL: time.Minute, Contended: 0.1}
	for i := range w.Jobs {
		assert.Equal(t, i%10 == 4, w.Job(i).Contended, i)
	}
	assert.Equal(t, 3, w.Contenders())
}

func TestAvailabilityIsTheProbabilityOfAQuorum(t *testing.T) {
	const year = 365 * 24 * 60 // minutes
	for _, c := range []struct {
		nodes   int
		down    float64
		percent float64
		minutes float64
	}{
		{1, 0.001, 99.9, 526}, {3, 0.001, 99.9997, 1.58}, {5, 0.001, 99.999999, 0.0053},
		{1, 0.01, 99, 5256}, {3, 0.01, 99.9702, 156.6}, {5, 0.01, 99.999015, 5.18}, {7, 0.01, 99.9999658, 0.18},
	} {
		a := cost.Availability(c.nodes, c.down)
		assert.InDelta(t, c.percent, 100*a, 5e-7, "%+v", c)
		assert.InEpsilon(t, c.minutes, (1-a)*year, 0.01, "%+v", c)
	}
}
