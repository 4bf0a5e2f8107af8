package supervisor

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/testkit/suite"
)

// child runs a supervisor as a process of its own. It is killed by the returned function.
func (s *site) child(change ...func(*Config)) (kill func()) {
	s.Helper()
	cfg := s.config()
	for _, c := range change {
		c(&cfg)
	}
	text, err := json.Marshal(cfg)
	if err != nil {
		s.Fatal(err)
	}
	cmd := exec.Command("/proc/self/exe")
	cmd.Env = append(os.Environ(), "SUPERVISOR_TEST_CONFIG="+string(text))
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	if err := cmd.Start(); err != nil {
		s.Fatal(err)
	}
	kill = func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	}
	s.Cleanup(kill)
	return kill
}

// Row 9: the supervisor dies, and its workers live on.
func TestAdoption(t *testing.T) {
	suite.System(t)
	s := newSite(t)
	seedFile, public := keys(t)
	withKey := func(c *Config) { c.SecretsKey = seedFile }
	kill := s.child(withKey)
	r := s.record("words", "beat")
	s.seal(r, public, "hush")
	s.put(r)
	slot := slotOf(r)
	was := s.shows(slot, cluster.ProcessRunning, nil)
	dead := s.record("dead", "beat")
	dead.Placement[0].Slot = 2
	s.put(dead)
	dying := s.shows(slotOf(dead), cluster.ProcessRunning, nil)
	gone := s.record("gone", "beat")
	gone.Placement[0].Slot = 3
	s.put(gone)
	leaving := s.shows(slotOf(gone), cluster.ProcessRunning, nil)
	kill()
	away, silent := time.Now(), &output{path: dir(s.dir).output(slotOf(dead))}
	s.within("a worker that writes nothing is seen to live", func() bool { return silent.lived(away).After(away) })

	if err := syscall.Kill(dying.PID, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	if err := s.leader.DeleteRecord(t.Context(), "gone"); err != nil {
		t.Fatal(err)
	}
	r.Status = cluster.Inactive
	revision := s.put(r)
	s.dies(dying.PID)
	kill = s.child(withKey)

	p := s.shows(slot, cluster.ProcessRunning, func(p cluster.Process) bool { return p.Adopted })
	if p.PID != was.PID || !p.Started.Equal(was.Started) || p.Limits != was.Limits {
		t.Errorf("adopted %+v, was %+v", p, was)
	}
	s.happened(cluster.WorkerAdopted, "lives on")
	s.testimony(slot, func(t *testimony) bool {
		return t.PID == was.PID && len(t.Orders) > 0 && t.Orders[len(t.Orders)-1].Revision == revision
	})
	now := s.testimony(slotOf(dead), func(t *testimony) bool { return t.PID != dying.PID })
	if lost := now.Launch.Assignment.Lost; lost == nil || !strings.Contains(lost.Cause, "while the supervisor was away") || lost.LastSeen.Before(away) {
		t.Errorf("the loss is %+v", lost)
	}
	s.dies(leaving.PID)

	t.Log("an adopted worker is watched as any other")
	killed := time.Now()
	if err := syscall.Kill(was.PID, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	again := s.testimony(slot, func(t *testimony) bool { return t.PID != was.PID })
	t.Logf("started again after %v: %s", time.Since(killed), again.Launch.Assignment.Lost.Cause)
	kill()

	t.Log("the next one finds all, and stops them as its Config has it")
	stop := s.supervise(withKey)
	s.shows(slot, cluster.ProcessRunning, func(p cluster.Process) bool { return p.Adopted && p.PID == again.PID })
	s.shows(slotOf(dead), cluster.ProcessRunning, func(p cluster.Process) bool { return p.Adopted })
	stop()
	s.dies(again.PID)
	s.dies(now.PID)
}

// Without NATS and nimbus an adopted worker lives on.
func TestAdoptionWithoutNATS(t *testing.T) {
	suite.System(t)
	s := newSite(t)
	stop := s.supervise(func(c *Config) { c.StopWorkers = false })
	r := s.record("words", "beat")
	s.put(r)
	was := s.shows(slotOf(r), cluster.ProcessRunning, nil)
	stop()
	if err := s.server.Stop(); err != nil {
		t.Fatal(err)
	}
	stop = s.supervise(nil)
	time.Sleep(time.Second)
	if s, there := statOf(was.PID); !there || s.state == 'Z' {
		t.Error("the worker was killed because NATS was away")
	}
	stop()
	s.dies(was.PID)
}

// A process that has reused a dead worker's number is left alone; files that the worker left behind are removed.
func TestAdoptionOfTheDead(t *testing.T) {
	suite.System(t)
	bystander := exec.Command("/proc/self/exe", "child")
	bystander.Env = []string{cluster.RoleVariable + "=worker"}
	bystander.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	in, out, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	_, _ = out.WriteString("{}")
	_ = out.Close()
	bystander.ExtraFiles, bystander.Dir = []*os.File{in}, t.TempDir()
	if err := bystander.Start(); err != nil {
		t.Fatal(err)
	}
	_ = in.Close()
	defer func() {
		_ = bystander.Process.Kill()
		_ = bystander.Wait()
	}()
	s, there := statOf(bystander.Process.Pid)
	if !there {
		t.Fatal("the process is not there")
	}
	if p, err := find(bystander.Process.Pid, s.born-1); p != nil || err != nil {
		t.Errorf("found %+v, %v", p, err)
	}
	if s, there := statOf(bystander.Process.Pid); !there || s.state == 'Z' {
		t.Error("a bystander was killed")
	}
	p, err := find(bystander.Process.Pid, s.born)
	if p == nil || err != nil {
		t.Fatalf("found %+v, %v", p, err)
	}
	p.kill()
	if e, ended := p.wait(); !ended || e.signal != syscall.SIGKILL {
		t.Errorf("it ended %v, %v", e, ended)
	}
	p.close()
	if p, err := find(bystander.Process.Pid, s.born); p != nil || err != nil {
		t.Errorf("found %+v, %v", p, err)
	}
}

// A file without a process's number, such as one that an earlier version has written without a relay's, does no harm: to kill
// group 0 would be to kill the supervisor's own.
func TestAdoptionOfNobody(t *testing.T) {
	for _, pid := range []int{-1, 0, 1} {
		if p, err := find(pid, 0); p != nil || err != nil {
			t.Errorf("found process %d: %+v, %v", pid, p, err)
		}
		sweep(pid)
	}
}

func TestOneSupervisorForEachDirectory(t *testing.T) {
	suite.System(t)
	s := newSite(t)
	s.supervise(nil)
	s.within("a beat", func() bool { return s.last().Name == host })
	other, err := New(s.config())
	if err != nil {
		t.Fatal(err)
	}
	if err := other.Run(context.Background()); !errors.Is(err, ErrInUse) || !strings.Contains(err.Error(), filepath.Base(s.dir)) {
		t.Errorf("the second returns %v", err)
	}
}

// A child that the supervisor has forked has its lock's descriptor until it executes. The next
// supervisor starts all the same.
func TestLockInForkedChild(t *testing.T) {
	suite.System(t)
	s := newSite(t)
	stop := s.supervise(nil)
	s.within("a beat", func() bool { return s.last().Name == host })
	held := -1
	descriptors, _ := filepath.Glob("/proc/self/fd/*")
	for _, path := range descriptors {
		if file, _ := os.Readlink(path); file == filepath.Join(s.dir, lockName) {
			held, _ = strconv.Atoi(filepath.Base(path))
		}
	}
	inChild, err := unix.FcntlInt(uintptr(held), unix.F_DUPFD_CLOEXEC, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = unix.Close(inChild) }()
	stop()
	first := s.last().Started
	s.supervise(nil)
	s.within("a beat of the next one", func() bool { return s.last().Started.After(first) })
}
