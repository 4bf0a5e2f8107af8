package supervisor

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/fstest"
	"time"

	"github.com/nats-io/nats.go"
	"go.uber.org/zap"
	"go.uber.org/zap/zaptest"

	"github.com/askback/askback/internal/base/withhold"
	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/artefact"
	"github.com/askback/askback/internal/cluster/natscluster"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/natstest"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/internal/transport/natschan/embed"
	"github.com/askback/askback/msgid"
)

// limit is how long anything may take.
const limit = time.Minute

// host is the supervisor's name.
const host = "host-1"

// A site is a NATS server, a simulated nimbus, and a directory for a supervisor.
type site struct {
	*testing.T
	store, dir string
	server     *embed.Server
	nc         *nats.Conn
	p          natscluster.Subjects
	leader     *natscluster.Leadership
	program    cluster.Artefact

	mu         sync.Mutex
	heartbeats []cluster.HostHeartbeat
	events     []cluster.Event
	asked      map[string]int // by verb
	answer     func(verb string, data []byte) any
}

// stocked returns the store of a server on which a cluster is set up, with this program. A site
// begins with a copy, which costs much less than an upload.
var stocked = sync.OnceValues(func() (fs.FS, cluster.Artefact) {
	ctx, dir := context.Background(), must.Get(os.MkdirTemp("", "supervisor-"))
	defer func() { _ = os.RemoveAll(dir) }()
	server := must.Get(embed.Start(embed.Options{Dir: dir, Listen: "127.0.0.1:0"}))
	nc, p := must.Get(nats.Connect(server.URL(), natstest.Patient)), natscluster.Subjects(natscluster.DefaultPrefix)
	errSetup := natscluster.Setup(ctx, nc, p, 1)
	program, errPut := artefact.Put(ctx, nc, &natscluster.User{}, p, must.Get(os.Executable()), nil)
	nc.Close()
	store := fstest.MapFS{}
	read := func(path string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() {
			store[path] = &fstest.MapFile{Data: must.Get(os.ReadFile(filepath.Join(dir, path)))}
		}
		return err
	}
	if err := errors.Join(errSetup, errPut, server.Stop(), fs.WalkDir(os.DirFS(dir), ".", read)); err != nil {
		panic(err)
	}
	return store, program
})

// newSite starts one. Its tests mostly wait, so they do so side by side.
func newSite(t *testing.T) *site {
	suite.Uses(t, "processes and cgroups")
	t.Parallel()
	s := &site{T: t, store: t.TempDir(), p: natscluster.DefaultPrefix, asked: map[string]int{}}
	var err error
	if s.dir, err = os.MkdirTemp("", "supervisor-"); err != nil { // t.TempDir's are closed to other users
		t.Fatal(err)
	}
	if err := os.Chmod(s.dir, 0o711); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.clear)
	store, program := stocked()
	must.Do(t, os.CopyFS(s.store, store))
	s.program = program
	s.serve(natstest.FreeAddress(t)) // no other site gets it when the server is stopped
	t.Cleanup(func() { _ = s.server.Stop() })
	if s.nc, err = s.connection().Connect("test", &natscluster.User{}, natstest.Patient); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.nc.Close)
	// The lease is long, since nothing campaigns again if a stall ends it.
	if s.leader, err = natscluster.NewCandidate(s.nc, s.p, "nimbus", time.Minute).Campaign(t.Context()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.leader.Close() })
	s.listen()
	return s
}

// clear ends the processes that supervisors have left, also in a test that has failed, and removes
// their cgroups and files. All supervisors have ended before.
func (s *site) clear() {
	defer func() { _ = os.RemoveAll(s.dir) }()
	if s.Failed() { // why a worker has ended is in its output
		_ = filepath.WalkDir(s.dir, func(path string, _ os.DirEntry, _ error) error {
			if filepath.Base(path) == "output" {
				text, _ := os.ReadFile(path)
				s.Logf("%s:\n%.4000s", path, text)
			}
			return nil
		})
	}
	// Not by the slots' files: a supervisor may have been killed before it wrote one. Workers work
	// in the directory, and relays have it in their arguments.
	s.within("no process is left", func() bool {
		none := true
		for pid, stat := range everybody() {
			work, _ := os.Readlink(fmt.Sprintf("/proc/%d/cwd", pid))
			args, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid))
			if strings.HasPrefix(work, s.dir+"/") || strings.HasPrefix(string(args), "/proc/self/exe\x00"+s.dir+"/") {
				strays{pid: stat.born}.kill()
				none = false
			}
		}
		return none
	})
	groups, _ := openCgroups("")
	for _, slot := range dir(s.dir).slots(host) {
		for _, other := range []bool{false, true} {
			groups.remove((&savedProcess{Other: other}).group(slot))
		}
	}
}

func (s *site) serve(listen string) {
	s.Helper()
	var err error
	if s.server, err = embed.Start(embed.Options{Dir: s.store, Listen: listen}); err != nil {
		s.Fatal(err)
	}
}

func (s *site) connection() *natscluster.Connection {
	return &natscluster.Connection{Servers: s.server.URL()}
}

// listen records the supervisor's messages, and answers as a nimbus would.
func (s *site) listen() {
	s.answers(func(verb string, _ []byte) any {
		if verb == cluster.VerbJoin {
			return cluster.JoinReply{Detection: time.Second}
		}
		return cluster.LoginReply{}
	})
	for subject, f := range map[string]nats.MsgHandler{
		s.p.HostHeartbeat("*"): func(m *nats.Msg) {
			if _, keepalive := cluster.ParseKeepalive(m.Data); keepalive {
				return
			}
			var b cluster.HostHeartbeat
			if err := json.Unmarshal([]byte(withhold.Reveal(string(m.Data))), &b); err != nil {
				s.Error(err)
			}
			s.mu.Lock()
			defer s.mu.Unlock()
			s.heartbeats = append(s.heartbeats, b)
		},
		s.p.Event("*"): func(m *nats.Msg) {
			var e cluster.Event
			if err := json.Unmarshal([]byte(withhold.Reveal(string(m.Data))), &e); err != nil {
				s.Error(err)
			}
			s.mu.Lock()
			defer s.mu.Unlock()
			s.events = append(s.events, e)
		},
		s.p.HostAPI("*", "*"): func(m *nats.Msg) {
			verb := m.Subject[strings.LastIndexByte(m.Subject, '.')+1:]
			s.mu.Lock()
			defer s.mu.Unlock()
			s.asked[verb]++
			if reply := s.answer(verb, m.Data); reply != nil {
				text, _ := json.Marshal(reply)
				_ = m.Respond(text)
			}
		},
	} {
		if _, err := s.nc.Subscribe(subject, f); err != nil {
			s.Fatal(err)
		}
	}
}

// answers changes the answer to requests; nil is no answer.
func (s *site) answers(f func(verb string, data []byte) any) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.answer = f
}

func (s *site) config() Config {
	return Config{Connection: *s.connection(), Name: host, Dir: s.dir, Slots: 4, StopWait: 500 * time.Millisecond, WorkerMemory: workerMemory}
}

// supervise runs a supervisor until the returned function is called, which waits. The test's end stops leftover
// workers.
func (s *site) supervise(change func(*Config)) (stop func()) {
	s.Helper()
	cfg := s.config()
	cfg.Log = zap.NewNop()
	if testing.Verbose() {
		cfg.Log = zaptest.NewLogger(s)
	}
	cfg.StopWorkers = true
	if change != nil {
		change(&cfg)
	}
	v, err := New(cfg)
	if err != nil {
		s.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- v.Run(ctx) }()
	var once sync.Once
	stop = func() {
		once.Do(func() {
			cancel()
			select {
			case err := <-ended:
				if err != nil {
					s.Errorf("Run: %v", err)
				}
			case <-time.After(limit):
				s.Error("Run does not end")
			}
		})
	}
	s.Cleanup(stop)
	return stop
}

// record makes one of two tasks in a worker of this host.
func (s *site) record(name string, args ...string) *cluster.Record {
	return &cluster.Record{
		Instance: cluster.NewInstance(name),
		Spec: cluster.Spec{Name: name, Runtime: cluster.Runtime, Operators: []cluster.Operator{
			{Name: "lines", Spout: true, Parallel: 1}, {Name: "count", Parallel: 2},
		}},
		Artefact: s.program, Args: args, Durability: "process", Workers: 1, Status: cluster.Active,
		Placement: []cluster.Placement{{Supervisor: host, Slot: 1, Tasks: []msgid.Alias{{Operator: "lines"}, {Operator: "count"}}}},
	}
}

func (s *site) put(r *cluster.Record) (revision uint64) {
	s.Helper()
	revision, err := s.leader.PutRecord(s.Context(), r)
	if err != nil {
		s.Fatal(err)
	}
	return revision
}

func slotOf(r *cluster.Record) cluster.WorkerSlot { return r.WorkerSlot(&r.Placement[0]) }

// within waits until something is so.
func (s *site) within(what string, so func() bool) {
	s.Helper()
	for end := time.Now().Add(limit); !so(); time.Sleep(5 * time.Millisecond) {
		if time.Now().After(end) {
			s.Fatalf("not within %v: %s\nlast beat: %+v\nevents: %+v", limit, what, s.last(), s.published())
		}
	}
}

// last returns the supervisor's last heartbeat.
func (s *site) last() cluster.HostHeartbeat {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.heartbeats) == 0 {
		return cluster.HostHeartbeat{}
	}
	return s.heartbeats[len(s.heartbeats)-1]
}

func (s *site) published() []cluster.Event {
	s.mu.Lock()
	defer s.mu.Unlock()
	return append([]cluster.Event(nil), s.events...)
}

// happened waits for an event, and returns it.
func (s *site) happened(kind cluster.EventKind, text string) (found cluster.Event) {
	s.Helper()
	s.within("event "+string(kind)+" "+text, func() bool {
		for _, e := range s.published() {
			if e.Kind == kind && strings.Contains(e.Text, text) {
				found = e
				return true
			}
		}
		return false
	})
	return found
}

// shows waits until the supervisor reports that a worker is in a state, and as the function requires.
func (s *site) shows(slot cluster.WorkerSlot, state cluster.ProcessState, and func(cluster.Process) bool) (found cluster.Process) {
	s.Helper()
	s.within("worker "+slot.String()+" is "+string(state), func() bool {
		for _, p := range s.last().Workers {
			if p.Slot == slot && p.State == state && (and == nil || and(p)) {
				found = p
				return true
			}
		}
		return false
	})
	return found
}

// work is where a worker of a slot works.
func (s *site) work(slot cluster.WorkerSlot) string {
	return filepath.Join(dir(s.dir).of("workers", slot), "work")
}

// testimony waits for that of a worker that meets a condition.
func (s *site) testimony(slot cluster.WorkerSlot, and func(*testimony) bool) *testimony {
	s.Helper()
	var t testimony
	s.within("testimony of "+slot.String(), func() bool {
		t = testimony{}
		text, err := os.ReadFile(filepath.Join(s.work(slot), "testimony"))
		return err == nil && json.Unmarshal(text, &t) == nil && (and == nil || and(&t))
	})
	return &t
}

// dies waits until a process is no more.
func (s *site) dies(pid int) {
	s.Helper()
	s.within("a process dies", func() bool {
		stat, err := os.ReadFile(filepath.Join("/proc", strconv.Itoa(pid), "stat"))
		return errors.Is(err, os.ErrNotExist) || strings.Contains(string(stat), ") Z ")
	})
}
