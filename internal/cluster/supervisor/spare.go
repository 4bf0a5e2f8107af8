package supervisor

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"go.uber.org/zap"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/supervisor/core"
)

// A spare is one more process of a slot's program, started beside the worker. It waits for its Launch, and is the next worker
// when this one dies. Until then it has no task, login or secret, little memory, a cgroup of its own, and when it has
// begun hardly any processor time: so a program gains nothing by it. It ends with its supervisor, which holds the other end of
// the pipe that it reads.
type spare struct {
	*process
	saved  savedProcess
	launch *os.File
	since  time.Time
	rests  bool // its processor time is limited
}

// Limits of a spare process.
const (
	spareMemory = 256 << 20
	spareCPU    = 5           // percent of a core, when it has begun
	spareStart  = time.Second // how long that takes
)

// ofSpare returns what a spare process may use while it begins.
func (n need) ofSpare() need {
	if n.Memory == 0 || n.Memory > spareMemory {
		n.Memory = spareMemory
	}
	return n
}

// spareFile describes the spare process of a slot, so that the supervisor's next run finds one that has not ended.
const spareFile = "spare"

// errNoSpare occurs when a spare process ends just before it is to be the worker.
var errNoSpare = errors.New("the spare process has ended")

// fits reports whether a process can be the worker that is desired.
func (s *spare) fits(w *core.Desired, n need) bool {
	return s != nil && s.saved.SHA256 == w.Record.Artefact.SHA256 && slices.Equal(s.saved.Args, w.Record.Args) && s.saved.Need == n && !s.over()
}

// keepSpare starts a spare process beside a worker that runs steadily, and ends one that fits no longer. One that has ended by
// itself is not replaced before the worker is.
func (m *workerManager) keepSpare(now time.Time) {
	w := m.core.Desired()
	if m.spare != nil && (w == nil || !m.spare.fits(w, m.need(w))) {
		if m.spare.over() {
			m.log.Info("the spare process has ended by itself: there is none until the worker restarts",
				zap.Int64("memory_limit_mib", m.spare.saved.Need.ofSpare().Memory>>20))
			m.spareless = true
		}
		m.dropSpare()
	}
	if s := m.spare; s != nil && !s.rests && now.Sub(s.since) >= spareStart {
		limit := s.saved.Need.ofSpare()
		limit.CPU, s.rests = spareCPU, true
		if _, err := m.limits.apply(s.saved.group(m.slot), s.pid, limit); err != nil {
			m.log.Warn("the spare process cannot be limited", zap.Error(err))
			m.dropSpare()
		}
	}
	if !m.cfg.Spares || m.spare != nil || m.spareless || m.sparing || !m.core.Steady(now) {
		return
	}
	m.sparing = true
	need, other := m.need(w), !m.other
	m.helpers.Go(func() {
		s, err := m.startSpare(w, need, other)
		if err != nil {
			m.log.Info("there is no spare process", zap.Error(err))
		}
		m.spares <- s
	})
}

// startSpare starts a spare process. Its program is checked as a worker's is.
func (m *workerManager) startSpare(w *core.Desired, n need, other bool) (*spare, error) {
	path, err := m.fetch(m.work, w.Record)
	if err != nil {
		return nil, err
	}
	launch, end, err := os.Pipe()
	if err != nil {
		return nil, fmt.Errorf("hand over the launch: %w", err)
	}
	defer func() { _ = launch.Close() }()
	s := &spare{launch: end, saved: savedProcess{Boot: m.boot, SHA256: w.Record.Artefact.SHA256, Args: w.Record.Args, Need: n, Other: other}}
	if s.process, err = m.startProcess(&s.saved, n.ofSpare(), path, launch, m.sparePipe(), spareFile); err != nil {
		_ = end.Close()
		return nil, err
	}
	s.since = time.Now()
	return s, nil
}

func (m *workerManager) sparePipe() string { return m.dir.pipe(m.slot) + ".spare" }

// useSpare makes the spare process the worker.
func (m *workerManager) useSpare(r *run, launch []byte) error {
	s := m.spare
	r.process, r.saved.PID, r.saved.Born, r.saved.Other = s.process, s.saved.PID, s.saved.Born, s.saved.Other
	var err error
	if r.saved.Limits, err = m.limits.apply(r.saved.group(m.slot), s.pid, r.saved.Need); err != nil {
		return err
	}
	if err := m.dir.put(m.slot, processFile, &r.saved); err != nil {
		return err
	}
	m.spare, m.other = nil, s.saved.Other
	m.dir.drop(m.slot, spareFile)
	m.helpers.Go(func() {
		_ = s.launch.SetWriteDeadline(time.Now().Add(launchTime))
		_, _ = s.launch.Write(launch) // a process that does not read it sends no heartbeat, and is killed
		_ = s.launch.Close()
	})
	m.dropRelay()
	r.began = m.out.mark()
	if err := os.Rename(m.sparePipe(), m.dir.pipe(m.slot)); err != nil {
		m.log.Warn("the output cannot be relayed", zap.Error(err))
	}
	m.startRelay(&r.saved)
	return nil
}

// launchTime is how long a process may take to read its launch.
const launchTime = 10 * time.Second

// dropSpare ends the spare process, if there is one.
func (m *workerManager) dropSpare() {
	if s := m.spare; s != nil {
		m.spare = nil
		_ = s.launch.Close()
		m.endSpare(s.process, &s.saved)
	}
}

// endSpare kills a spare process, and removes what it has had.
func (m *workerManager) endSpare(p *process, saved *savedProcess) {
	if p != nil {
		p.kill()
		p.wait()
		p.close()
	}
	m.limits.groups.remove(saved.group(m.slot))
	_ = os.Remove(m.sparePipe())
	m.dir.drop(m.slot, spareFile)
}

// dropOldSpare ends the spare process of an earlier run of the supervisor, if it has not ended with that.
func (m *workerManager) dropOldSpare() error {
	var saved savedProcess
	if !m.dir.get(m.slot, spareFile, &saved) {
		return nil
	}
	if saved.Boot != m.boot {
		m.dir.drop(m.slot, spareFile)
		return nil
	}
	p, err := find(saved.PID, saved.Born)
	if err == nil {
		m.endSpare(p, &saved)
	}
	return err
}

// group names the cgroup of a process: that of its slot, or the other one of that, since the worker and its spare process each
// have one.
func (s *savedProcess) group(slot cluster.WorkerSlot) cluster.WorkerSlot {
	if s.Other {
		slot.Supervisor += "+other" // no supervisor has such a name
	}
	return slot
}

// makePipe makes a named pipe for the output of a process, and the directories of that and of the output.
func (m *workerManager) makePipe(path string) (*os.File, error) {
	for _, d := range []string{filepath.Dir(path), filepath.Dir(m.out.path)} {
		if err := os.MkdirAll(d, 0o700); err != nil {
			return nil, fmt.Errorf("output: %w", err)
		}
	}
	return makePipe(path)
}
