package natslog_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"github.com/askback/askback/internal/base/retry"
	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/checkpoint/natslog"
	"github.com/askback/askback/internal/keyed/changelog"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/natstest"
	"github.com/askback/askback/msgid"
)

// A past is what a task has written: a file of three chunks, a snapshot of three, and determinant records.
// Each entry has a text by which a test finds it on the disk, such as "a:record-2".
type past struct {
	task     msgid.Alias
	file     changelog.File
	content  []byte
	snapshot []byte
	records  [][]byte
}

var smallRecords = checkpoint.Options{
	MaxRecord: 1024,
	Pause:     func(ctx context.Context, _ int) error { return retry.Sleep(ctx, 10*time.Millisecond) },
}

func threeChunks(name string) (data []byte) {
	for i := range 3 {
		data = fmt.Appendf(data, "%500s%400s", fmt.Sprint(name, "-", i), "")
	}
	return data
}

func writePast(t *testing.T, l *natslog.Log, name string) *past {
	t.Helper()
	p := &past{task: msgid.Alias{Operator: name}}
	p.content, p.snapshot = threeChunks(name+":file"), threeChunks(name+":snapshot")
	w, _, err := checkpoint.Open(t.Context(), l, p.task, smallRecords)
	must.Do(t, err)
	up := changelog.InMemory(p.content)
	up.ID.Incarnation = uint32(w.Incarnation())
	p.file = up.File
	for u, done := w.BeginFile(up), false; !done; {
		done = must.Get(u.Step(t.Context()))
	}
	for u, done := w.Begin([][]byte{p.snapshot}, true), false; !done; {
		done = must.Get(u.Step(t.Context()))
	}
	for range 3 {
		p.record(t, w)
	}
	return p
}

func (p *past) record(t *testing.T, w *checkpoint.Writer) {
	t.Helper()
	body := fmt.Appendf(nil, "%s:record-%d", p.task.Operator, len(p.records))
	must.Do(t, w.Append(t.Context(), body))
	p.records = append(p.records, body)
}

// check fails the test unless a history is this past.
func (p *past) check(t *testing.T, h *checkpoint.History) {
	t.Helper()
	whole := len(h.Chain) == 1 && bytes.Equal(h.Chain[0], p.snapshot)
	if !whole || !slices.EqualFunc(h.Determinants, p.records, bytes.Equal) {
		t.Fatalf("%v is restored from %d snapshots and %q, want one and %q", p.task, len(h.Chain), h.Determinants, p.records)
	}
	var content bytes.Buffer
	if err := h.Fetch(t.Context(), p.file, &content); err != nil || !bytes.Equal(content.Bytes(), p.content) {
		t.Fatalf("%v: %d of %d bytes of its file: %v", p.task, content.Len(), len(p.content), err)
	}
}

// One of three servers is damaged. Each restore is whole, whichever server answers or leads, and the task goes on.
func TestOneDamagedReplica(t *testing.T) {
	const damaged = 1
	for name, c := range map[string]struct {
		damage natstest.Damage
		audit  bool // the server loses all entries of the last task, and must not lead when that appends
		texts  []string
	}{
		"bits of entries": {natstest.FlipData, false, []string{
			"a:snapshot-0", "a:record-1", "b:record-2", "b:file-1", "c:file-0", "c:file-2", "c:record-1", "c:record-2",
		}},
		"a bit of a length": {natstest.FlipLength, true, []string{"b:record-1"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			servers := natstest.ServeThree(t)
			nc := must.Get(nats.Connect(servers.URLs(0), nats.DontRandomize(), natstest.Patient))
			t.Cleanup(nc.Close)
			l := must.Get(natslog.Open(t.Context(), nc, natslog.Options{Topology: "words", Replicas: 3, Timeout: time.Minute}))
			pasts := []*past{writePast(t, l, "a"), writePast(t, l, "b"), writePast(t, l, "c")}
			fill(t, l, 20) // a server catches up on a last block that it has cut, but not on an earlier one
			servers.Spoil(nc, damaged, l.Stream(), c.damage, c.texts...)
			for _, leader := range []int{damaged, 2} {
				servers.Lead(nc, l.Stream(), leader)
				for _, p := range pasts {
					for range 10 {
						p.check(t, must.Get(checkpoint.Peek(t.Context(), l, p.task, smallRecords)))
					}
					if p == pasts[2] && c.audit {
						must.Get(l.Audit(t.Context()))
					}
					for range 5 {
						w, h, err := checkpoint.Open(t.Context(), l, p.task, smallRecords)
						must.Do(t, err)
						p.check(t, h)
						p.record(t, w)
					}
				}
			}
		})
	}
}

// After a restart of all servers only the leader answers at first. If that is the damaged one, a restore is whole too.
func TestDamagedLeaderAfterRestart(t *testing.T) {
	t.Parallel()
	const damaged = 1
	servers := natstest.ServeThree(t)
	soon := nats.ReconnectWait(10 * time.Millisecond)
	forever := nats.MaxReconnects(-1)
	nc := must.Get(nats.Connect(servers.URLs(damaged), nats.DontRandomize(), natstest.Patient, soon, forever))
	t.Cleanup(nc.Close)
	l := must.Get(natslog.Open(t.Context(), nc, natslog.Options{Topology: "words", Replicas: 3, Timeout: time.Minute}))
	p := writePast(t, l, "a")
	fill(t, l, 20)
	servers.Lead(nc, l.Stream(), damaged) // so all have all entries
	store := filepath.Dir(servers.Servers[damaged].StoreDir())
	servers.Stop(0)
	servers.Stop(2)
	_, _ = l.Append(t.Context(), alias, checkpoint.End, nil) // only the leader has it, and so is elected again
	servers.Stop(damaged)
	natstest.Spoil(t, store, l.Stream(), "a:record-1", natstest.FlipLength)
	servers.Start(damaged)
	servers.Start(0)
	servers.Leader(l.Stream())
	_, h, err := checkpoint.Open(t.Context(), l, p.task, smallRecords)
	must.Do(t, err)
	p.check(t, h)
}

// unaware is a log whose leader does not know of its loss.
type unaware struct{ *natslog.Log }

func (unaware) Doubts(context.Context, checkpoint.Pos) (bool, error) { return false, nil }

// blind is a log whose followers are silent, and whose leader has lost the entries of a task behind a position.
type blind struct {
	unaware
	last checkpoint.Entry
}

func (b blind) Last(context.Context, msgid.Alias) (checkpoint.Entry, error) { return b.last, nil }

func (b blind) Read(ctx context.Context, task msgid.Alias, from, to checkpoint.Pos,
	yield func(checkpoint.Entry) error,
) error {
	return b.Log.Read(ctx, task, from, min(to, b.last.Pos), yield)
}

// A restore that only the damaged leader has answered waits if that reports a loss. Else its task fails later.
func TestDamagedLeaderAndSilentFollowers(t *testing.T) {
	t.Parallel()
	const damaged = 1
	servers := natstest.ServeThree(t)
	nc := must.Get(nats.Connect(servers.URLs(0), nats.DontRandomize(), natstest.Patient))
	t.Cleanup(nc.Close)
	opt := natslog.Options{Topology: "words", Replicas: 3, Timeout: time.Minute, Durability: natslog.Power}
	l := must.Get(natslog.Open(t.Context(), nc, opt))
	whole, p := writePast(t, l, "a"), writePast(t, l, "b")
	w, _, err := checkpoint.Open(t.Context(), l, p.task, smallRecords)
	must.Do(t, err)
	kept := must.Get(l.Last(t.Context(), p.task))
	p.record(t, w)
	fill(t, l, 20)
	servers.Spoil(nc, damaged, l.Stream(), natstest.FlipLength, "b:record-3")
	servers.Lead(nc, l.Stream(), damaged)
	_ = must.Get(l.Last(t.Context(), p.task)) // the leader cuts its file when it reads there

	ctx := t.Context()
	if !must.Get(l.Doubts(ctx, kept.Pos)) {
		t.Error("a restore does not wait for the followers")
	}
	healthy, _, err := checkpoint.Open(ctx, unaware{l}, whole.task, smallRecords)
	must.Do(t, err)
	w, _, err = checkpoint.Open(ctx, blind{unaware{l}, kept}, p.task, smallRecords)
	must.Do(t, err)
	if must.Get(l.Synced(ctx, p.task, w.Last()+1)) && l.Rechecks(p.task) {
		t.Error("the task may purge before the recheck")
	}
	for l.Rechecks(p.task) || l.Rechecks(whole.task) {
		must.Do(t, retry.Sleep(ctx, 10*time.Millisecond))
	}
	must.Do(t, healthy.Append(ctx, []byte("more")))
	if err := w.Append(ctx, []byte("more")); !errors.Is(err, checkpoint.ErrDamaged) {
		t.Errorf("the task that has passed over an entry goes on: %v", err)
	}
}

// fill appends entries of which 15 fill a block of the server.
func fill(t *testing.T, l *natslog.Log, entries int) {
	t.Helper()
	for range entries {
		must.Do(t, appendAnywhere(t, l, make([]byte, 512<<10)))
	}
}

func appendAnywhere(t *testing.T, l *natslog.Log, data []byte) error {
	for {
		_, err := l.Append(t.Context(), alias, checkpoint.End, data)
		if !errors.Is(err, checkpoint.ErrUnknown) || t.Context().Err() != nil {
			return err
		}
	}
}

// A lone is a server with the only replica of a log.
type lone struct {
	t    *testing.T
	dir  string
	opt  natslog.Options
	log  *natslog.Log
	stop func()
}

func startLone(t *testing.T, opt natslog.Options) *lone {
	opt.Topology = "words"
	s := &lone{t: t, dir: t.TempDir(), opt: opt}
	s.start()
	return s
}

func (s *lone) start() {
	running := serve(s.t, unlistening, func(o *server.Options) { o.StoreDir = s.dir })
	nc := connect(s.t, running)
	s.log = open(s.t, nc, s.opt)
	s.stop = func() {
		nc.Close()
		running.Shutdown()
		running.WaitForShutdown()
	}
}

// spoil restarts the server with a damaged entry. One that was killed checks all entries at its start.
func (s *lone) spoil(text string, damage natstest.Damage, killed bool) {
	s.stop()
	natstest.Spoil(s.t, s.dir, s.log.Stream(), text, damage)
	if killed {
		natstest.ForgetIndex(s.t, s.dir, s.log.Stream())
	}
	s.start()
}

// kill restarts the server from its files as they are now, without what it writes when it stops.
func (s *lone) kill() {
	files := s.t.TempDir()
	must.Do(s.t, os.CopyFS(files, os.DirFS(s.dir)))
	s.stop()
	s.dir = files
	s.start()
}

// refuses fails the test unless both a restore and an audit find damage, now and after a restart of the server.
func (s *lone) refuses(p *past) {
	s.t.Helper()
	for range 2 {
		_, _, err := checkpoint.Open(s.t.Context(), s.log, p.task, smallRecords)
		if !errors.Is(err, checkpoint.ErrDamaged) {
			s.t.Fatalf("the restore: %v, want ErrDamaged", err)
		}
		if _, err := s.log.Audit(s.t.Context()); !errors.Is(err, checkpoint.ErrDamaged) {
			s.t.Fatalf("the audit: %v, want ErrDamaged", err)
		}
		s.stop()
		s.start()
	}
}

func emptied([]byte, int, int) []byte { return nil }

// Damage that the server knows of is refused, although no audit has seen the log before.
func TestServerKnowsOfDamage(t *testing.T) {
	for name, c := range map[string]struct {
		text   string
		damage natstest.Damage
	}{
		"the newest entry is unreadable": {"b:record-2", natstest.FlipData},
		"the newest entries are cut off": {"b:record-1", natstest.FlipLength},
		"all entries are cut off":        {"a:record-1", natstest.FlipLength},
	} {
		t.Run(name, func(t *testing.T) {
			natstest.Bubble(t, func(t *testing.T) {
				s := startLone(t, natslog.Options{})
				writePast(t, s.log, "a")
				b := writePast(t, s.log, "b")
				s.spoil(c.text, c.damage, false)
				s.refuses(b)
			})
		})
	}
}

// Once an audit has found entries synced, their loss is refused. Before that it is a power cut.
func TestAudit(t *testing.T) {
	const interval = time.Minute
	for name, c := range map[string]struct {
		damage natstest.Damage
		killed bool
	}{
		"torn":               {natstest.Tear, false},
		"torn, and no index": {natstest.Tear, true},
		"cut at the start":   {natstest.FlipData, true},
		"emptied":            {emptied, true},
	} {
		for when, w := range map[string]struct {
			durability natslog.Durability
			age        time.Duration
			synced     bool
		}{
			"power": {natslog.Power, 0, true},
			"old":   {natslog.Process, 3 * interval, true},
			"young": {natslog.Process, interval, false},
		} {
			t.Run(name+", "+when, func(t *testing.T) {
				natstest.Bubble(t, func(t *testing.T) {
					s := startLone(t, natslog.Options{Durability: w.durability, SyncInterval: interval})
					p := writePast(t, s.log, "a")
					time.Sleep(w.age)
					writer, _, err := checkpoint.Open(t.Context(), s.log, p.task, smallRecords)
					must.Do(t, err)
					p.record(t, writer) // the newest entry is young
					if must.Get(s.log.Audit(t.Context())) {
						t.Fatal("a healthy log is shortened")
					}
					s.spoil("a:record-2", c.damage, c.killed)
					if w.synced {
						s.refuses(p)
						return
					}
					if !must.Get(s.log.Audit(t.Context())) || must.Get(s.log.Audit(t.Context())) {
						t.Error("want the loss reported once")
					}
					_, _, err = checkpoint.Open(t.Context(), s.log, p.task, smallRecords)
					must.Do(t, err)
				})
			})
		}
	}
}

// A tail that was not synced may be torn off behind entries that were. Purges are no loss either.
func TestTornTailIsNoDamage(t *testing.T) {
	natstest.Bubble(t, func(t *testing.T) {
		s := startLone(t, natslog.Options{SyncInterval: time.Minute})
		var p *past
		for range 4 {
			p = writePast(t, s.log, "a")
			time.Sleep(3 * time.Minute)
			must.Get(s.log.Audit(t.Context()))
		}
		w, h, err := checkpoint.Open(t.Context(), s.log, p.task, smallRecords)
		must.Do(t, err)
		must.Do(t, w.Purge(t.Context()))
		must.Do(t, w.Append(t.Context(), []byte("not synced")))
		must.Get(s.log.Audit(t.Context()))
		s.spoil("not synced", natstest.Tear, true)
		_, after, err := checkpoint.Open(t.Context(), s.log, p.task, smallRecords)
		must.Do(t, err)
		if !slices.EqualFunc(after.Determinants, h.Determinants, bytes.Equal) {
			t.Errorf("restored %q, want %q", after.Determinants, h.Determinants)
		}
	})
}

// A server that was killed reports the blocks as lost that it has purged since it wrote its index. An idle task, whose
// entries lie before them, is restored.
func TestPurgeBeforeKillIsNoDamage(t *testing.T) {
	natstest.Bubble(t, func(t *testing.T) {
		s := startLone(t, natslog.Options{})
		idle := writePast(t, s.log, "a")
		fill(t, s.log, 20)
		time.Sleep(5 * time.Minute) // the server writes its index
		fill(t, s.log, 20)
		last := must.Get(s.log.Last(t.Context(), alias))
		must.Do(t, s.log.Purge(t.Context(), alias, last.Pos))
		s.kill()
		if must.Get(s.log.Audit(t.Context())) {
			t.Error("a healthy log is shortened")
		}
		_, h, err := checkpoint.Open(t.Context(), s.log, idle.task, smallRecords)
		must.Do(t, err)
		idle.check(t, h)
	})
}

// A cut block is refused also if others follow it, as they follow one that was purged.
func TestEarlierBlockIsCut(t *testing.T) {
	natstest.Bubble(t, func(t *testing.T) {
		s := startLone(t, natslog.Options{})
		p := writePast(t, s.log, "a")
		fill(t, s.log, 20)
		s.spoil("a:record-1", natstest.FlipLength, false)
		s.refuses(p)
	})
}

// A task that has written anew after the damage is restored, while the server still reports the loss.
func TestLossThatIsMended(t *testing.T) {
	natstest.Bubble(t, func(t *testing.T) {
		s := startLone(t, natslog.Options{Durability: natslog.Power})
		p := writePast(t, s.log, "a")
		must.Get(s.log.Audit(t.Context()))
		s.spoil("a:record-0", natstest.FlipLength, false)
		if _, err := s.log.Audit(t.Context()); !errors.Is(err, checkpoint.ErrDamaged) {
			t.Fatalf("the audit: %v, want ErrDamaged", err)
		}
		time.Sleep(time.Second)
		must.Get(s.log.Append(t.Context(), p.task, checkpoint.End, []byte("begins again")))
		must.Get(s.log.Last(t.Context(), p.task))
		must.Get(s.log.Audit(t.Context()))
	})
}
