//go:build unix

package jobs

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	natsjs "github.com/nats-io/nats.go/jetstream"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/askback/askback"
	"github.com/askback/askback/connect/files"
	"github.com/askback/askback/connect/jetstream"
	"github.com/askback/askback/connect/kafka"
	"github.com/askback/askback/faults"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/testkit/kafkatest"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/natstest"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/strategy"
	"github.com/askback/askback/stream"
)

// numbering numbers the records of a source, in keyed state. Its run may end once it has written a
// record that begins with last.
func numbering(j *job, last string, from func(*stream.Topology) stream.Stream[string]) *stream.Topology {
	top := stream.New("job")
	to(j, keep(stream.KeyBy(from(top), func(string) string { return "" }), 0, func(s *stream.State[string, int64], v string) string {
		n := s.At("")
		*n++
		return fmt.Sprintf("%.12s %d", v, *n)
	}))
	j.until = func() bool {
		j.mu.Lock()
		defer j.mu.Unlock()
		return len(j.lines) > 0 && strings.HasPrefix(j.lines[len(j.lines)-1], last)
	}
	return top
}

// killEarly ends a run before its regular snapshots cover anything.
func (j *job) killEarly(top *stream.Topology) {
	j.Helper()
	j.cutOff(top, askback.WithSnapshotEvery(time.Hour))
}

func appendLine(t *testing.T, path, line string) {
	must.Do(t, os.MkdirAll(filepath.Dir(path), 0o700))
	f := must.Get(os.OpenFile(path, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600))
	must.Get(fmt.Fprintln(f, line))
	must.Do(t, f.Close())
}

func TestBusyLogDeletedAfterKill(t *testing.T) {
	t.Parallel()
	j, dir := newJob(t), t.TempDir()
	logs := func(top *stream.Topology) stream.Stream[string] {
		return stream.From(top, "in", files.Follow(format.Text(), dir+"/**/*.log"))
	}
	for round := range 3 {
		goes, line := fmt.Sprint(dir, "/goes", round), ""
		for i := range 25 {
			line = fmt.Sprintf("line-%d-%d", round, i)
			appendLine(t, goes+"/0.log", line)
		}
		j.killEarly(numbering(j, line, logs))
		must.Do(t, os.RemoveAll(goes))
	}
	appendLine(t, dir+"/stays/0.log", "after")
	j.must(numbering(j, "after", logs))
	if !slices.Contains(j.lines, "after 76") || !slices.Contains(j.lines, "line-2-24 75") {
		t.Errorf("got %q", j.lines)
	}
}

func TestDebuggerReplaysBehindALoggedSource(t *testing.T) {
	t.Parallel()
	j, path := newJob(t), filepath.Join(t.TempDir(), "in.log")
	var seen atomic.Int64
	log := func(top *stream.Topology) stream.Stream[string] {
		return stream.Filter(stream.From(top, "in", files.Follow(format.Text(), path)), "see", func(string) bool { return seen.Add(1) > 0 }).Isolate()
	}
	appendLine(t, path, "a\nb")
	j.must(numbering(j, "b", log))
	if _, err := askback.Replay(t.Context(), numbering(j, "b", log), "see.0", askback.WithDir(j.dir)); err != nil || seen.Load() != 4 {
		t.Errorf("%d values in both runs: %v", seen.Load(), err)
	}
}

func TestLargeRecordIsLoggedAhead(t *testing.T) {
	t.Parallel()
	j, path := newJob(t), filepath.Join(t.TempDir(), "in.log")
	log := func(top *stream.Topology) stream.Stream[string] {
		return stream.From(top, "in", files.Follow(format.Text(), path).MaxRecord(16<<20))
	}
	appendLine(t, path, strings.Repeat("x", 9<<20))
	j.killEarly(numbering(j, "x", log))
	must.Do(t, os.Remove(path))
	appendLine(t, path, "after")
	j.must(numbering(j, "after", log))
	j.want("xxxxxxxxxxxx 1", "after 2")
}

func TestRecordCompactedAfterKill(t *testing.T) {
	t.Parallel()
	j, b := newJob(t), kafkatest.Fake(t, kafkatest.Options{})
	topic := b.Topic(1, "cleanup.policy=compact")
	put := func(values ...string) {
		for _, v := range values {
			b.Produce(&kgo.Record{Topic: topic, Key: []byte(v[:1]), Value: []byte(v)})
		}
	}
	table := func(top *stream.Topology) stream.Stream[string] {
		return stream.From(top, "in", kafka.Source(kafka.Config{Brokers: []string{b.Addr}}, format.Text(), topic).Compacted())
	}
	put("a1", "b1")
	j.killEarly(numbering(j, "b1", table))
	put("a2", "c1")
	if b.Fake.Compact(); len(b.Committed(topic)) != 3 {
		t.Fatal("nothing was compacted")
	}
	j.must(numbering(j, "c1", table))
	j.want("a1 1", "b1 2", "a2 3", "c1 4")
}

// Each start may turn it on or off, also after a kill.
func TestLogAheadIsDeclared(t *testing.T) {
	t.Parallel()
	j := newJob(t)
	nc, js := natstest.MakeStream(t, serveJetStream(t, 1<<30), "IN")
	defer nc.Close()
	program := func(value string, on bool) *stream.Topology {
		must.Get(js.Publish(t.Context(), "IN", []byte(value)))
		return numbering(j, value, func(top *stream.Topology) stream.Stream[string] {
			return stream.From(top, "in", jetstream.Read(jetstream.Messages(nc, "IN"), format.Text())).LogAhead(on)
		})
	}
	for i, value := range []string{"a", "b", "c", "d"} {
		j.killEarly(program(value, i%2 == 1))
	}
	must.Do(t, must.Get(js.Stream(t.Context(), "IN")).Purge(t.Context()))
	if j.must(program("e", false)); !slices.Contains(j.lines, "d 4") || !slices.Contains(j.lines, "e 5") {
		t.Errorf("got %q", j.lines)
	}
}

func TestLogAheadUnderOtherStrategies(t *testing.T) {
	t.Parallel()
	j, path := newJob(t), filepath.Join(t.TempDir(), "in.log")
	appendLine(t, path, "a")
	log := func(top *stream.Topology) stream.Stream[string] {
		return stream.From(top, "in", files.Follow(format.Text(), path))
	}
	declared := func(top *stream.Topology) stream.Stream[string] { return log(top).LogAhead(true) }
	if err := j.run(numbering(j, "a", declared), askback.WithStrategy(strategy.Ack)); !strings.Contains(fmt.Sprint(err), "leave LogAhead out") {
		t.Fatal(err)
	}
	j.must(numbering(j, "a", log), askback.WithStrategy(strategy.Ack))
	j.want("a 1")
}

// A meter has another reading each time that it is read at a position.
type meter struct {
	at, end uint64
	padding string
	reads   *atomic.Int64
}

func (m meter) New() stream.Reader[string] { return &m }
func (m *meter) Position(b []byte) []byte  { return binary.BigEndian.AppendUint64(b, m.at) }
func (m *meter) Seek(b []byte) error       { m.at = binary.BigEndian.Uint64(b); return nil }
func (m *meter) Next(_ context.Context, out func(string)) error {
	if m.at == m.end {
		return io.EOF
	}
	m.at++
	out(fmt.Sprintf("%012d %d%s", m.at, m.reads.Add(1), m.padding))
	return nil
}

// wantNumbered checks that each of a meter's positions has counted once, in its order.
func (j *job) wantNumbered(n int) {
	j.Helper()
	j.lines = slices.Compact(j.lines)
	for i := range max(n, len(j.lines)) {
		if want := fmt.Sprintf("%012d %d", i+1, i+1); len(j.lines) != n || j.lines[i] != want {
			j.Fatalf("%d lines of %d, and none is %q", len(j.lines), n, want)
		}
	}
}

func TestOwnReaderLogsAheadUnderKills(t *testing.T) {
	t.Parallel()
	const n, between = 40_000, 4000
	j, reads := newJob(t), new(atomic.Int64)
	var tasks atomic.Pointer[faults.Controller]
	top := numbering(j, "never", func(top *stream.Topology) stream.Stream[string] {
		in := stream.From(top, "in", meter{end: n, padding: strings.Repeat(" ", 500), reads: reads}).LogAhead(true)
		return stream.Map(in, "kill", func(v string) string {
			if r, c := reads.Load(), tasks.Load(); r%between == 0 && r < n && c != nil {
				for _, name := range []string{"in", "keep"}[:1+r/between%2] {
					c.Kill(msgid.Alias{Operator: name})
				}
			}
			return v
		})
	})
	j.until = func() bool { return false }
	j.must(top, faults.Control(tasks.Store))
	if j.wantNumbered(n); reads.Load() == n {
		t.Error("no kill has hit")
	}
}

// A backlog that is larger than the log passes through it, and leaves room to the other tasks.
func TestLogAheadKeepsToItsShare(t *testing.T) {
	t.Parallel()
	const n, room = 30_000, 24 << 20
	j, url := newJob(t), serveJetStream(t, 1<<30)
	nc, js := natstest.MakeStream(t, url, "IN")
	defer nc.Close()
	program := func(from stream.Source[string]) *stream.Topology {
		return numbering(j, "never", func(top *stream.Topology) stream.Stream[string] { return stream.From(top, "in", from).LogAhead(true) })
	}
	empty := feed[string]{read: new(atomic.Bool)}
	top, options := program(empty), []askback.Option{askback.WithServer(url), askback.WithKeep(), askback.WithSnapshotEvery(50 * time.Millisecond)}
	j.dir, j.until = "", empty.read.Load
	j.must(top, options...)
	var log natsjs.Stream
	for info := range js.ListStreams(t.Context()).Info() {
		if c := info.Config; c.Metadata["askback.plan"] != "" {
			c.MaxBytes, c.Metadata["askback.sync_interval"] = room, "300ms"
			log = must.Get(js.UpdateStream(t.Context(), c))
		}
	}
	top, most := program(meter{end: n, padding: strings.Repeat(" ", 1000), reads: new(atomic.Int64)}), uint64(0)
	j.until = func() bool {
		if info, err := log.Info(t.Context()); err == nil {
			most = max(most, info.State.Bytes)
		}
		return false
	}
	j.must(top, options...)
	if j.wantNumbered(n); most == 0 || most > room*7/8 {
		t.Errorf("the log had up to %d of %d bytes", most, room)
	}
}
