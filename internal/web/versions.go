package web

import (
	"slices"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/view"
)

// versions are the handovers that a topology's record keeps, the newest first.
type versions struct{ Changes, Savepoints []view.Handover }

func (m *moment) versions() *versions {
	v := new(versions)
	for _, h := range slices.Backward(m.Topology.Handovers) {
		if h.Kind == string(cluster.ForSavepoint) {
			v.Savepoints = append(v.Savepoints, h)
		} else {
			v.Changes = append(v.Changes, h)
		}
	}
	return v
}
