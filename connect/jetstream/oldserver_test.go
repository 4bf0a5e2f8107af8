package jetstream_test

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	natsjs "github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback"
	"github.com/askback/askback/bolt/bolttest"
	"github.com/askback/askback/connect/jetstream"
	"github.com/askback/askback/faults"
	"github.com/askback/askback/internal/stored/rules"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/natstest"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/stream"
)

const oldVersion = "v2.12.15"

// oldProgram returns the nats-server that OLD_NATS names. Without that it builds oldVersion into the user's cache, once.
func oldProgram(t *testing.T) string {
	t.Helper()
	if program := os.Getenv("OLD_NATS"); program != "" {
		return program
	}
	dir := filepath.Join(must.Get(os.UserCacheDir()), "askback-test", "nats-server-"+oldVersion)
	program := filepath.Join(dir, "nats-server")
	if _, err := os.Stat(program); err == nil {
		return program
	}
	must.Do(t, os.MkdirAll(dir, 0o755))
	staged := must.Get(os.MkdirTemp(dir, "build"))
	defer func() { _ = os.RemoveAll(staged) }()
	install := exec.CommandContext(t.Context(), "go", "install", "github.com/nats-io/nats-server/v2@"+oldVersion)
	install.Env = append(os.Environ(), "GOBIN="+staged) // with our GOFLAGS, the standard library is in the cache
	if output, err := install.CombinedOutput(); err != nil {
		suite.Lacks(t, fmt.Sprintf("nats-server %s: name one in OLD_NATS, or let go install reach a module proxy (%v: %s)", oldVersion, err, output))
	}
	must.Do(t, os.Rename(filepath.Join(staged, "nats-server"), program))
	return program
}

// An oldServer is a process of oldProgram on one store and one port.
type oldServer struct {
	t                   *testing.T
	program, store, url string
	port                int
	cmd                 *exec.Cmd
	nc                  *nats.Conn
	js                  natsjs.JetStream
}

func startOld(t *testing.T) *oldServer {
	s := &oldServer{t: t, program: oldProgram(t), store: t.TempDir(), port: natstest.FreePort(t)}
	s.url = fmt.Sprint("nats://127.0.0.1:", s.port)
	t.Cleanup(s.stop)
	s.restart()
	return s
}

func (s *oldServer) stop() {
	if s.nc != nil {
		s.nc.Close()
	}
	if s.cmd != nil && s.cmd.Process != nil {
		_ = s.cmd.Process.Signal(os.Interrupt)
		_ = s.cmd.Wait()
	}
}

// restart starts the server anew, with another connection.
func (s *oldServer) restart() {
	s.stop()
	s.cmd = exec.Command(s.program, "-js", "-sd", s.store, "-a", "127.0.0.1", "-p", fmt.Sprint(s.port))
	must.Do(s.t, s.cmd.Start())
	untilSource(s.t, "the old server listens", func() bool {
		nc, err := nats.Connect(s.url, natstest.Patient)
		nc.Close()
		return err == nil
	})
	s.nc, s.js = connect(s.t, s.url)
}

func TestOldServer(t *testing.T) {
	suite.System(t)

	// A restart, an edit and another restart change the time at which a stream was made.
	t.Run("created is no identity", func(t *testing.T) {
		old := startOld(t)
		cases := []struct {
			name     string
			purge    uint64 // the messages before this one go
			under    rules.Rules
			position []byte
		}{{name: "kept"}, {name: "front", purge: 5}, {name: "emptied", purge: 11}, {name: "first", under: rules.First}}
		source := func(name string) *jetstream.Source[spout.Spout] { return jetstream.Spout(old.nc, name, jetstream.Data) }
		for i, c := range cases {
			must.Get(old.js.CreateStream(t.Context(), natsjs.StreamConfig{Name: c.name}))
			publish(t, old.js, c.name, 1, 10)
			s := openUnder(t, c.under, source(c.name))
			must.Do(t, read(t, s, bolttest.NewEmitter("data"), 10))
			cases[i].position = s.Position(nil)
			must.Do(t, s.(io.Closer).Close())
		}
		old.restart()
		for _, c := range cases {
			s := must.Get(old.js.UpdateStream(t.Context(), natsjs.StreamConfig{Name: c.name, MaxAge: 24 * time.Hour}))
			if c.purge > 0 {
				must.Do(t, s.Purge(t.Context(), natsjs.WithPurgeSequence(c.purge)))
			}
		}
		old.restart()
		for _, c := range cases {
			publish(t, old.js, c.name, 11, 12)
			s, out := restoredAt(t, source(c.name), c.position), bolttest.NewEmitter("data")
			if err := read(t, s, out, 2); err != nil {
				t.Fatalf("%s: %v", c.name, err)
			}
			wantNumbers(t, out, []int{11, 12})
		}
	})

	t.Run("a stream that is made anew is noticed", func(t *testing.T) {
		old := startOld(t)
		must.Get(old.js.CreateStream(t.Context(), natsjs.StreamConfig{Name: "s", Storage: natsjs.MemoryStorage}))
		for name, c := range remakes {
			t.Run(name, func(t *testing.T) { c.try(t, old.nc, old.js) })
		}
	})

	// The server would move a consumer of both subjects to the end.
	t.Run("what was read of one subject is purged", func(t *testing.T) {
		old := startOld(t)
		stream := must.Get(old.js.CreateStream(t.Context(), natsjs.StreamConfig{Name: "s", Subjects: []string{"s.>"}}))
		publish(t, old.js, "s.a", 1, 1)
		publish(t, old.js, "s.b", 2, 20_000)
		s, out := open(t, jetstream.Spout(old.nc, "s", jetstream.Data).Subjects("s.a", "s.b"), 0, 1), bolttest.NewEmitter("data")
		must.Do(t, read(t, s, out, 1))
		must.Do(t, stream.Purge(t.Context(), natsjs.WithPurgeSubject("s.a")))
		publish(t, old.js, "s.b", 20_001, 20_001)
		must.Do(t, read(t, s, out, 20_001))
		wantNumbers(t, out, sequence(1, 20_001))
	})

	t.Run("it keeps a log", func(t *testing.T) {
		top := stream.New("old")
		in := stream.From(top, "in", stream.Generate(200_000, func(i int64) int64 { return i }))
		var keys atomic.Int64
		stream.To(stream.KeyBy(in, func(i int64) int64 { return i % 1000 }).Count("n").Parallel(2).Global(), "out",
			calls[stream.Entry[int64, int64]](func(e stream.Entry[int64, int64]) {
				if keys.Add(1); e.Value != 200 {
					t.Error(e)
				}
			}))
		must.Get(askback.Run(t.Context(), top, askback.WithServer(startOld(t).url), faults.Kill(6, 1), askback.WithSnapshotEvery(20*time.Millisecond)))
		if keys.Load() < 1000 { // a sink that is killed repeats some
			t.Errorf("%d of 1000 keys", keys.Load())
		}
	})

	t.Run("its log has a mirror", func(t *testing.T) { logBesideMirror(t, startOld(t).url) })
}

func TestLogWithMirror(t *testing.T) {
	t.Parallel()
	url, _ := serve(t, t.TempDir(), 0)
	logBesideMirror(t, url)
}

// logBesideMirror runs a topology afresh while a mirror of its earlier log, a backup, may answer direct gets.
func logBesideMirror(t *testing.T, url string) {
	run := func(options ...askback.Option) {
		var got atomic.Int64
		top := stream.New("m")
		stream.To(stream.From(top, "in", stream.Generate(1000, func(i int64) int64 { return i })), "out", calls[int64](func(int64) { got.Add(1) }))
		if _, err := askback.Run(t.Context(), top, append(options, askback.WithServer(url))...); err != nil || got.Load() != 1000 {
			t.Fatalf("%d of 1000 values: %v", got.Load(), err)
		}
	}
	run(askback.WithKeep())
	_, js := connect(t, url)
	last := must.Get(js.Stream(t.Context(), "askback-m")).CachedInfo().State.LastSeq
	backup := must.Get(js.CreateStream(t.Context(), natsjs.StreamConfig{Name: "backup", Mirror: &natsjs.StreamSource{Name: "askback-m"}}))
	untilSource(t, "the mirror has caught up", func() bool { return must.Get(backup.Info(t.Context())).State.LastSeq >= last })
	must.Do(t, js.DeleteStream(t.Context(), "askback-m"))
	for range 4 {
		run()
	}
}
