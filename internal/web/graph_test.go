package web

import (
	"testing"

	"github.com/askback/askback/internal/cluster/view"
)

// Less than a second may be the gap between two heartbeats.
func TestNodeIsBehindFromOneSecond(t *testing.T) {
	for behind, shown := range map[float64]bool{0: false, 0.9: false, 1: true, 60: true} {
		m := &moment{Description: &view.Description{}, time: &view.EventTime{Operators: []view.OperatorTime{{Operator: "count", BehindSeconds: behind}}}}
		if got := nodeOf(m, &view.Operator{Name: "count"}).Time; (got != "") != shown {
			t.Errorf("%v seconds behind: the node has %q", behind, got)
		}
	}
}
