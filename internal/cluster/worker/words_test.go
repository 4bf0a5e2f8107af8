package worker_test

import (
	"testing"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/topology"
)

// Nimbus decides by names of groupings without importing the package that defines them.
func TestWordsOfHeartbeats(t *testing.T) {
	for got, want := range map[string]string{
		cluster.GroupingAll:            topology.All.String(),
		cluster.GroupingLocalOrShuffle: topology.LocalOrShuffle.String(),
	} {
		if got != want {
			t.Errorf("package cluster has %q, its origin %q", got, want)
		}
	}
}
