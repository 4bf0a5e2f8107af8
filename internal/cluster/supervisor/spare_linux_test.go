//go:build !race

package supervisor

import (
	"errors"
	"os"
	"syscall"
	"testing"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/testkit/suite"
)

// spares turns spare processes on. The race detector maps more memory than one may have, so these tests do not run under it.
func spares(c *Config) { c.Spares = true }

// spareOf waits for a spare process of a slot other than those.
func (s *site) spareOf(slot cluster.WorkerSlot, not ...int) (pid int) {
	s.Helper()
	s.within("a spare process", func() bool {
		var saved savedProcess
		if !dir(s.dir).get(slot, spareFile, &saved) {
			return false
		}
		pid = saved.PID
		for _, other := range not {
			if pid == other {
				return false
			}
		}
		return true
	})
	return pid
}

// When a worker is killed its spare process is the next one, with a launch of its own, and another is started beside it.
func TestSpareIsTheNextWorker(t *testing.T) {
	suite.System(t)
	s := newSite(t)
	recorded, logs := observer.New(zap.DebugLevel)
	s.supervise(func(c *Config) { c.Spares, c.Log = true, zap.New(recorded) })
	r := s.record("words", "live")
	s.put(r)
	slot := slotOf(r)
	pid := s.shows(slot, cluster.ProcessRunning, nil).PID
	for range 3 { // so each of the slot's cgroups has had both
		spare := s.spareOf(slot, pid)
		// Its file is there before it has begun, and a worker that dies then is followed by a new process.
		s.within("the spare process can take over", func() bool {
			return logs.FilterMessage("the spare process can take over").FilterField(zap.Int("pid", spare)).Len() > 0
		})
		killed := time.Now()
		if err := syscall.Kill(pid, syscall.SIGKILL); err != nil {
			t.Fatal(err)
		}
		its := s.testimony(slot, func(t *testimony) bool { return t.PID == spare })
		t.Logf("it has its launch after %v", time.Since(killed))
		s.shows(slot, cluster.ProcessRunning, func(p cluster.Process) bool { return p.PID == spare })
		if l := its.Launch.Assignment.Lost; l == nil || its.Launch.Slot != slot {
			t.Errorf("its launch: %+v", its.Launch)
		}
		pid = spare
	}
	last := s.spareOf(slot, pid)
	if err := s.leader.DeleteRecord(t.Context(), "words"); err != nil {
		t.Fatal(err)
	}
	s.dies(pid)
	s.dies(last)
	s.within("its files are gone", func() bool {
		_, err := os.Stat(dir(s.dir).of("slots", slot))
		return errors.Is(err, os.ErrNotExist)
	})
}

// A topology that goes on with other arguments gets another spare process.
func TestSpareOfAnotherProgram(t *testing.T) {
	suite.System(t)
	s := newSite(t)
	s.supervise(spares)
	r := s.record("words", "live", "1")
	s.put(r)
	slot := slotOf(r)
	first := s.spareOf(slot)
	r.Args = []string{"live", "2"}
	s.put(r)
	s.dies(first)
	pid := s.testimony(slot, func(t *testimony) bool { return t.Args[1] == "2" }).PID
	if spare := s.spareOf(slot, first); spare == pid {
		t.Error("the worker is its own spare process")
	}
}

// A program that ends at once has no spare process.
func TestNoSpareForOneThatDies(t *testing.T) {
	suite.System(t)
	s := newSite(t)
	s.supervise(spares)
	r := s.record("words", "exit", "1")
	s.put(r)
	s.shows(slotOf(r), cluster.ProcessWaiting, func(p cluster.Process) bool { return p.Restarts > 4 })
	if dir(s.dir).get(slotOf(r), spareFile, &savedProcess{}) {
		t.Error("it has one")
	}
}

// A spare process ends with its supervisor, however that ends, and the next run makes another beside the worker that it adopts.
func TestSpareEndsWithItsSupervisor(t *testing.T) {
	suite.System(t)
	s := newSite(t)
	kill := s.child(spares)
	r := s.record("words", "live")
	s.put(r)
	slot := slotOf(r)
	worker := s.shows(slot, cluster.ProcessRunning, nil)
	spare := s.spareOf(slot)
	kill()
	s.dies(spare)
	s.supervise(spares)
	s.shows(slot, cluster.ProcessRunning, func(p cluster.Process) bool { return p.Adopted && p.PID == worker.PID })
	s.spareOf(slot, spare)
}
