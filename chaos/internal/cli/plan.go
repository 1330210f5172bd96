package cli

import (
	"context"

	"github.com/quorumlock/redlock/chaos/internal/ourlock/catalog"
)

type planMode struct {
	*runner
	maker catalog.Maker
}

func (m planMode) run(ctx context.Context) (outcome, error) {
	p := m.maker.Make(m.seed, m.nodes)
	m.introduce(&p)
	return m.runPlan(ctx, &p, m.seed, m.reportPath(p.Name))
}
