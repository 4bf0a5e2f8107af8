//go:build linux

package jobs

import (
	"testing"

	"github.com/askback/askback/internal/testkit/suite"
)

// The usual repair for a bad record is a filter behind the source. The record has passed that place already.
func TestFilterBehindTheSourceRepairsABadRecord(t *testing.T) {
	suite.System(t)
	p := newPod(t)
	p.runs("the first image should run", "")
	p.sell(-1)
	if p.flows() {
		t.Fatal("the job has not failed")
	}
	p.runs("the repair should run", "filter")
}
