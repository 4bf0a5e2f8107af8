//go:build linux

package jobs

import (
	"strings"
	"syscall"
	"testing"

	"github.com/askback/askback/internal/testkit/suite"
)

// The new image adds a count, and fails at its first record. The sink of the daily window has had
// only watermarks by then, and that of the audit has had the record.
func TestRollbackOfImageThatFailsAtItsFirstRecord(t *testing.T) {
	suite.System(t)
	for name, base := range map[string]string{"one sink": "", "and a daily window": "daily", "and an audit": "audit"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := newPod(t)
			p.runs("the first image should run", base)
			p.signal(syscall.SIGTERM)
			p.start(base + ",count,broken")
			if p.flows() {
				t.Fatal("the broken image works")
			}
			if !strings.Contains(p.log(), "the state has not moved") {
				t.Errorf("the probation has ended before the failure:\n%s", p.log())
			}
			p.runs("the rollback should run", base)
		})
	}
}
