//go:build !race

package supervisor

import (
	"os"
	"strings"
	"testing"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/testkit/suite"
)

// Row 35. The race detector maps more than any limit.
func TestOutOfMemory(t *testing.T) {
	suite.System(t)
	s := newSite(t)
	s.supervise(func(c *Config) { c.Cgroup = "none" })
	r := s.record("words", "hog")
	r.Spec.Operators[0].Memory = 64 << 20
	s.put(r)
	slot := slotOf(r)
	p := s.shows(slot, cluster.ProcessWaiting, func(p cluster.Process) bool { return p.Restarts > 0 })
	// 64 for lines, and 64 for count, which has no demand. What is refused first may also be the stack of a thread.
	if p.Error != "OOM-killed, limit 128 MiB" && p.Error != "exit status 2: it got no further thread; its limits: memory 128 MiB by RLIMIT_DATA" {
		t.Errorf("the error is %q", p.Error)
	}
	if !strings.Contains(p.Remedy, "raise Memory of its operators") {
		t.Errorf("the remedy is %q", p.Remedy)
	}
	s.happened(cluster.WorkerExited, p.Error)
	launched := s.testimony(slot, nil)
	if env := strings.Join(launched.Env, " "); !strings.Contains(env, "GOMEMLIMIT=") {
		t.Errorf("the environment is %s", env)
	}
}

// Row 35, where a cgroup limits memory: the system kills the worker with all that it has forked, and the cause is known by the
// cgroup's count.
func TestOutOfMemoryInCgroup(t *testing.T) {
	suite.System(t)
	if os.Geteuid() != 0 {
		suite.Lacks(t, "cgroups need root: run this test as root")
	}
	if groups, err := openCgroups(""); err != nil || !groups.limits {
		t.Skipf("no cgroup limits memory here: %v", err)
	}
	s := newSite(t)
	s.supervise(nil)
	r := s.record("words", "hog", "quietly")
	r.Spec.Operators[0].Memory = 64 << 20
	s.put(r)
	p := s.shows(slotOf(r), cluster.ProcessWaiting, func(p cluster.Process) bool { return p.Restarts > 0 })
	if p.Error != "OOM-killed, limit 128 MiB" {
		t.Errorf("the error is %q", p.Error)
	}
	s.happened(cluster.WorkerExited, "OOM-killed, limit 128 MiB")
}
