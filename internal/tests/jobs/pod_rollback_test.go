//go:build linux

package jobs

import (
	"strings"
	"syscall"
	"testing"

	"github.com/askback/askback/internal/testkit/suite"
)

// "helm rollback" can pass no flag, and neither can the rollback of a rollback.
func TestRollbackToThePreviousRevision(t *testing.T) {
	suite.System(t)
	for image, c := range map[string]struct {
		args        []string
		back, again string // what the rollback prints, and the second image when it returns
	}{
		"count":   {back: "--drop-state count", again: "dormant since"},
		"daily":   {back: "--drop-state days", again: "dormant since"},
		"renamed": {args: []string{"--rename-state=sum=revenue"}, back: "from revenue", again: "from sum"},
	} {
		t.Run(image, func(t *testing.T) {
			t.Parallel()
			p := newPod(t)
			prints := func(text string) {
				t.Helper()
				if !strings.Contains(p.log(), text) {
					t.Errorf("the log lacks %q:\n%s", text, p.log())
				}
			}
			p.runs("the first image should run", "")
			p.signal(syscall.SIGTERM)
			p.runs("the second image should run", image, c.args...)
			p.signal(syscall.SIGTERM)
			p.runs("the rollback should run", "")
			prints(c.back)
			p.signal(syscall.SIGKILL)
			p.runs("the first image should run after a kill", "")
			p.signal(syscall.SIGTERM)
			p.runs("the second image should run again", image, c.args...)
			prints(c.again)
		})
	}
}
