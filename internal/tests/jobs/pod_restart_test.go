//go:build linux

package jobs

import (
	"syscall"
	"testing"

	"github.com/askback/askback/internal/testkit/suite"
)

func TestRestartAfterDrainAndKill(t *testing.T) {
	suite.System(t)
	p := newPod(t)
	p.runs("the job should run", "")
	p.signal(syscall.SIGTERM)
	p.runs("the job should resume after a drain", "")
	p.signal(syscall.SIGKILL)
	p.runs("the job should resume after a kill", "")
}
