package jobs

import (
	"testing"

	"github.com/askback/askback/topology"
)

func TestSameProgramResumes(t *testing.T) {
	t.Parallel()
	eitherStop(t, func(j *job, first func(topology.Topology)) {
		first(bolts(j, 1, 2, "shop"))
		j.must(bolts(j, 2, 2, "shop"))
		j.want(eight("s%d 2")...)
	})
}
