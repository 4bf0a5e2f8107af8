//go:build linux

package jobs

import (
	"fmt"
	"strings"
	"syscall"
	"testing"

	"github.com/askback/askback/internal/testkit/suite"
)

// A restore repeats output, and mends no setting.
func TestWrongSettingOfASinkDoesNotAdviseARestore(t *testing.T) {
	suite.System(t)
	t.Parallel()
	p := newPod(t)
	p.runs("the job should run", "audit")
	p.signal(syscall.SIGKILL)
	p.env = []string{"DATABASE=misspelt"}
	p.start("audit")
	if p.flows() {
		t.Fatal("the job has not failed")
	}
	if strings.Contains(p.log(), "--restore") || !strings.Contains(p.log(), "no such database") {
		t.Errorf("want the cause, and no advice to restore:\n%s", p.log())
	}
}

// A ConfigMap is edited, and later the container is killed. Its restart gets the new values.
func TestRestartAfterKillWithEditedEnvironment(t *testing.T) {
	suite.System(t)
	t.Parallel()
	p := newPod(t)
	for i := range 4 {
		p.env = []string{fmt.Sprint("LABEL=v", i)}
		p.start("", "--env=LABEL")
		for range 2 {
			if !p.flows() {
				t.Fatalf("after kill %d the job should go on with the new setting:\n%s", i, p.log())
			}
		}
		if i > 0 && !strings.Contains(p.log(), "changed since the last run: LABEL") {
			t.Errorf("the job has not seen the change:\n%s", p.log())
		}
		p.signal(syscall.SIGKILL)
	}
}
