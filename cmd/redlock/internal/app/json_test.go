//go:build unix

package app_test

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/quorumlock/redlock/cmd/redlock/internal/app/fleettest"
)

func TestAListIsEmptyOnlyIfItIsKnown(t *testing.T) {
	t.Parallel()
	tests := []struct {
		command, list string
		status        int // with healthy nodes
	}{
		{command: "status -json", list: "jobs", status: 1},
		{command: "status -json settle", list: "periods", status: 1},
		{command: "inspect -json -log none settle", list: "nodes", status: 0},
	}
	f := fleettest.Start(t, 3)
	for _, test := range tests {
		assert.Regexp(t, `"`+test.list+`": ?\[\]`, f.Run(test.status, test.command).Stdout)
	}

	f.Nodes[0].Stop()
	f.Nodes[1].Stop()
	for _, test := range tests {
		assert.Regexp(t, `"`+test.list+`": ?null`, f.Run(69, test.command).Stdout)
	}
}
