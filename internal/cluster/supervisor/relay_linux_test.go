package supervisor

import (
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"golang.org/x/sys/unix"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/suite"
)

// outputSize is the length of all files of a slot's output.
func (s *site) outputSize(slot cluster.WorkerSlot) (all int64) {
	files, _ := filepath.Glob(dir(s.dir).output(slot) + "*")
	for _, f := range files {
		if info, err := os.Stat(f); err == nil {
			all += info.Size()
		}
	}
	return all
}

// A worker cannot change the length of the file with its output, and the file is rotated while it writes.
func TestWorkerCannotTouchItsOutput(t *testing.T) {
	suite.System(t)
	s := newSite(t)
	s.supervise(func(c *Config) { c.MaxLog, c.LogFiles = 100<<10, 2 })
	vandal := s.record("vandal", "vandal")
	s.put(vandal)
	s.shows(slotOf(vandal), cluster.ProcessRunning, nil)
	r := s.record("words", "loud")
	r.Placement[0].Slot = 2
	s.put(r)
	slot := slotOf(r)
	s.shows(slot, cluster.ProcessRunning, nil)
	s.within("three files", func() bool {
		_, err := os.Stat(dir(s.dir).output(slot) + ".2")
		return err == nil
	})
	if size := s.outputSize(slot); size > 3*(100<<10+2*loud) {
		t.Errorf("three files of 100 KiB have %d bytes", size)
	}
	if size := s.outputSize(slotOf(vandal)); size == 0 || size > 1<<20 {
		t.Errorf("the output has %d bytes after a worker has set its length", size)
	}
	lines, err := s.ask(cluster.LogsRequest{Instance: vandal.Instance, Slot: slotOf(vandal).Number, Tail: 3}).all()
	if err != nil || len(lines) == 0 || !strings.Contains(lines[len(lines)-1], `"task"`) {
		t.Errorf("%q, %v", lines, err)
	}
}

// The last words of a worker that has ended are those of that worker, however much it has written before.
func TestLastWords(t *testing.T) {
	suite.System(t)
	s := newSite(t)
	s.supervise(func(c *Config) { c.MaxLog = 50 << 10 })
	r := s.record("words", "wordy", "3")
	s.put(r)
	for n := range 3 {
		p := s.shows(slotOf(r), cluster.ProcessWaiting, func(p cluster.Process) bool { return p.Restarts > n })
		if p.Error != `exit status 3; last output: "the last words"` {
			t.Errorf("the error is %q", p.Error)
		}
	}
}

// A worker goes on, and its output is kept, while its supervisor is away. If the relay of its output is gone, too, it waits
// when the pipe is full, and goes on with the next run of the supervisor.
func TestOutputWithoutSupervisor(t *testing.T) {
	suite.System(t)
	s := newSite(t)
	kill := s.child()
	r := s.record("words", "loud")
	s.put(r)
	slot := slotOf(r)
	was := s.shows(slot, cluster.ProcessRunning, nil)
	kill()
	var heard atomic.Int64
	if _, err := s.nc.Subscribe(s.p.WorkerHeartbeat(slot), func(*nats.Msg) { heard.Add(1) }); err != nil {
		t.Fatal(err)
	}
	const enough = 4 * (64 << 10) / loud // heartbeats: the output between them would fill the pipe
	before := s.outputSize(slot)
	s.within("it goes on without a supervisor", func() bool { return heard.Load() > enough })
	s.within("its output is kept", func() bool { return s.outputSize(slot) > before+enough*loud/2 })

	var saved savedProcess
	if !dir(s.dir).get(slot, processFile, &saved) {
		t.Fatal("the process is not written down")
	}
	if s, there := statOf(saved.Relay); !there || s.born != saved.RelayBorn {
		t.Fatalf("the relay is %+v", s)
	}
	if err := unix.Kill(saved.Relay, unix.SIGKILL); err != nil {
		t.Fatal(err)
	}
	s.dies(saved.Relay)
	s.within("it waits", func() bool {
		was := heard.Load()
		time.Sleep(300 * time.Millisecond)
		return heard.Load() == was
	})
	if s, there := statOf(was.PID); !there || s.state == 'Z' {
		t.Fatal("a worker without a relay was killed")
	}
	waiting := heard.Load()
	s.supervise(nil)
	s.within("it goes on", func() bool { return heard.Load() > waiting+enough })
	if p := s.shows(slot, cluster.ProcessRunning, nil); p.PID != was.PID || p.Restarts != 0 {
		t.Errorf("it is %+v, was %+v", p, was)
	}
}

// A relay that a busy machine holds up is waited for, so that the worker's last words are kept.
// One that an escaped process keeps going is killed.
func TestLateRelay(t *testing.T) {
	suite.System(t)
	t.Parallel()
	for _, escaped := range []bool{false, true} {
		pipe, o := filepath.Join(t.TempDir(), pipeFile), &output{path: filepath.Join(t.TempDir(), "output"), most: 1 << 20}
		worker := must.Get(makePipe(pipe))
		defer func() { _ = worker.Close() }()
		r := &relay{process: must.Get(startRelay(pipe, o)), pipe: pipe, ended: make(chan struct{})}
		defer r.close()
		go func() { r.end(); close(r.ended) }()
		r.signal(unix.SIGSTOP)
		resume := time.AfterFunc(3*relayTime, func() { r.signal(unix.SIGCONT) })
		must.Get(worker.WriteString("the last words\n"))
		if !escaped {
			must.Do(t, worker.Close())
		}
		r.settle() // it returns although the pipe may be open
		resume.Stop()
		if text, err := os.ReadFile(o.path); !escaped && string(text) != "the last words\n" {
			t.Errorf("the output is %q, %v", text, err)
		}
		if !escaped != writerless(pipe) {
			t.Errorf("the pipe is open: %v, and writerless reports the same", escaped)
		}
	}
}

// What a process has written is there for a relay that begins after its end.
func TestRelayAfterTheEnd(t *testing.T) {
	suite.System(t)
	pipe, o := filepath.Join(t.TempDir(), pipeFile), &output{path: filepath.Join(t.TempDir(), "output"), most: 1 << 20}
	out, worker := must.Get(makePipe(pipe)), new(process)
	worker.keep(pipe)
	defer worker.close()
	must.Get(out.WriteString("the last words\n"))
	must.Do(t, out.Close())
	relay := must.Get(startRelay(pipe, o))
	defer relay.close()
	relay.end()
	if got, _ := os.ReadFile(o.path); string(got) != "the last words\n" {
		t.Errorf("the output is %q", got)
	}
}
