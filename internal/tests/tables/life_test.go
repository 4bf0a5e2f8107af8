package tables_test

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect"
	"github.com/askback/askback/faults"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/table"
)

// A tape is a source of edits, of which the test releases more and more.
type tape struct {
	log      []edit
	released atomic.Int64
}

type tapeReader struct {
	*tape
	at int64
}

func (t *tape) New() stream.Reader[edit] { return &tapeReader{tape: t} }

func (r *tapeReader) Next(_ context.Context, out func(edit)) error {
	if r.at >= r.released.Load() {
		return spout.ErrIdle
	}
	out(r.log[r.at])
	r.at++
	return nil
}

func (r *tapeReader) Position(dst []byte) []byte { return binary.AppendVarint(dst, r.at) }

func (r *tapeReader) Seek(position []byte) error {
	r.at, _ = binary.Varint(position)
	return nil
}

type counted = stream.Entry[row, int64]

// A replica is a mirror in memory that outlives runs. It checks each write, and each round.
type replica struct {
	t *testing.T

	mu       sync.Mutex
	owner    int
	position string
	rows     map[string]counted
	shown    bag
	allowed  []bag
}

type claim struct {
	*replica
	number int
}

func (c *claim) Claim(context.Context) (string, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.owner++
	c.number = c.owner
	return c.position, nil
}

func (c *claim) Encode(_ context.Context, w table.Write[counted]) (table.Write[counted], error) {
	w.Key = slices.Clone(w.Key)
	return w, nil
}

func (c *claim) Commit(_ context.Context, writes []table.Write[counted], position string) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.number != c.owner {
		return errors.New("fenced")
	}
	c.position = position
	for _, w := range writes {
		old, there := c.rows[string(w.Key)]
		switch {
		case w.Op == table.Begin && c.shown == nil:
		case w.Op == table.Insert && !there, w.Op == table.Update && there && old != w.Row:
			c.rows[string(w.Key)] = w.Row
		case w.Op == table.Delete && old == w.Row:
			delete(c.rows, string(w.Key))
		case w.Op == table.Commit && w.Rows == int64(len(c.rows)):
			c.show()
		default:
			c.t.Errorf("write %+v does not fit %d rows, among them %v", w, len(c.rows), old)
		}
	}
	return nil
}

func (r *replica) show() {
	r.shown = bag{}
	for _, e := range r.rows {
		r.shown[e.Key] = e.Value
	}
	if !slices.ContainsFunc(r.allowed, func(b bag) bool { return maps.Equal(b, r.shown) }) {
		r.t.Errorf("the mirror shows a table that never was: %v", r.shown)
	}
}

func (r *replica) allow(results []bag) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.allowed = append(r.allowed, results...)
}

func (r *replica) shows(want bag) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.shown != nil && maps.Equal(r.shown, want)
}

type mirror struct {
	stream.Sink[table.Write[counted]]
}

func (mirror) NewKey() func([]byte, counted) ([]byte, error) {
	return func(dst []byte, e counted) ([]byte, error) { return fmt.Appendf(dst, "%v", e.Key), nil }
}

// newReplica returns one, and the function that ends a table in it.
func newReplica(t *testing.T) (*replica, func(table.Table[row])) {
	r := &replica{t: t, rows: map[string]counted{}}
	return r, func(of table.Table[row]) {
		table.To(table.Group(of, "counted", func(r row) row { return r }, table.Count[row]()), "out", r.mirror())
	}
}

func (r *replica) mirror() mirror {
	open := func(task bolt.Task) (connect.Output[table.Write[counted], table.Write[counted]], error) {
		if task.Alias.Index > 0 { // a cell that the sink might have had
			return &claim{replica: &replica{t: r.t}}, nil
		}
		return &claim{replica: r}, nil
	}
	return mirror{connect.NewSink(open, connect.SinkOptions{})}
}

// A running is a run that the test ends.
type running struct {
	drain  chan struct{}
	cancel context.CancelFunc
	done   chan struct{}
	err    error
	kill   atomic.Pointer[faults.Controller]
	job    askback.Job
	bad    atomic.Value // the texts of the problems with bad rows
}

func start(t *testing.T, top *stream.Topology, options ...askback.Option) *running {
	ctx, cancel := context.WithCancel(t.Context())
	r := &running{drain: make(chan struct{}), cancel: cancel, done: make(chan struct{})}
	options = append(options, askback.WithDrain(r.drain, 0), askback.WithJob(&r.job), faults.Control(r.kill.Store))
	options = append(options, askback.OnProgress(r.noteBadRows))
	go func() {
		defer close(r.done)
		_, r.err = askback.Run(ctx, top, options...)
	}()
	t.Cleanup(r.crash)
	return r
}

func (r *running) noteBadRows(p askback.Progress) {
	var texts string
	for _, task := range p.Tasks {
		if task.Problem != nil && task.Problem.Kind == askback.ProblemBadRows {
			texts += task.Problem.Text
		}
	}
	r.bad.Store(texts)
}

func (r *running) badRows() string {
	texts, _ := r.bad.Load().(string)
	return texts
}

func (r *running) crash() {
	r.cancel()
	<-r.done
}

func (r *running) stop(t *testing.T) {
	t.Helper()
	close(r.drain)
	if <-r.done; r.err != nil {
		t.Fatal(r.err)
	}
}

func (r *running) ended() bool {
	select {
	case <-r.done:
		return true
	default:
		return false
	}
}

func (r *running) await(t *testing.T, holds func() bool) {
	t.Helper()
	if !suite.Eventually(time.Millisecond, func() bool { return holds() || r.ended() || t.Failed() }) || !holds() {
		r.crash()
		t.Fatalf("the condition does not hold; the run has ended with: %v", r.err)
	}
}

// sums is a job whose group fails at a key, until that is repaired.
func sums(in *tape, mirrored func(table.Table[row]), broken bool, tasks int) *stream.Topology {
	top := stream.New("sums")
	log := table.Transactions(stream.From(top, "in", in), "log", func(e edit) bool { return e.Ends })
	rows := table.From(log, "rows", func(e edit, to *table.Editor[int64, row]) error {
		to.Put(e.Row.A, e.Row)
		return nil
	}).Parallel(tasks)
	totals := table.Group(rows, "totals", func(r row) string { return r.C }, table.Sum(func(r row) int64 { return r.B }))
	mirrored(table.Map(totals, "flat", func(e stream.Entry[string, int64]) row {
		if broken && e.Key == "bad" {
			panic("no such group")
		}
		return row{B: e.Value, C: e.Key}
	}))
	return top
}

func TestLoadedTableBeginsAnewOnlyWithItsSource(t *testing.T) {
	copied, mirrored := newReplica(t)
	dir := askback.WithDir(filepath.Join(t.TempDir(), "job"))
	job := func(rows ...row) *stream.Topology {
		top := stream.New("loaded")
		stream.From(top, "endless", new(tape))
		mirrored(table.Load(stream.From(top, "file", stream.Slice(rows...)), "rows", row.key))
		copied.allow([]bag{bagOf(rows)})
		return top
	}
	run := start(t, job(row{A: 1}, row{A: 9}), dir)
	run.await(t, func() bool { return copied.shows(bag{{A: 1}: 1, {A: 9}: 1}) })
	run.stop(t)
	for dropped, other := range map[string]string{"file": "rows", "rows": "file"} {
		if _, err := askback.Run(t.Context(), job(row{A: 2}), dir, askback.WithDropState(dropped)); err == nil || !strings.Contains(err.Error(), "add --drop-state "+other) {
			t.Fatalf("without the state of %q: %v", dropped, err)
		}
	}
	run = start(t, job(row{A: 2}), dir, askback.WithDropState("file"), askback.WithDropState("rows"))
	run.await(t, func() bool { return copied.shows(bag{{A: 2}: 1}) })
}

func TestRepairedFunctionHealsABadRow(t *testing.T) {
	in := &tape{log: []edit{
		{Row: row{1, 5, "a"}}, {Row: row{2, 5, "b"}, Ends: true},
		{Row: row{1, 4, "a"}}, {Row: row{3, 1, "bad"}, Ends: true},
		{Row: row{2, 3, "b"}}, {Row: row{4, 2, "c"}, Ends: true},
	}}
	first, last := bag{{0, 5, "a"}: 1, {0, 5, "b"}: 1}, bag{{0, 4, "a"}: 1, {0, 3, "b"}: 1, {0, 1, "bad"}: 1, {0, 2, "c"}: 1}
	copied, mirrored := newReplica(t)
	copied.allow([]bag{first, {{0, 4, "a"}: 1, {0, 5, "b"}: 1, {0, 1, "bad"}: 1}, last})
	dir := askback.WithDir(filepath.Join(t.TempDir(), "job"))
	in.released.Store(2)
	run := start(t, sums(in, mirrored, true, 2), dir)
	run.await(t, func() bool { return copied.shows(first) })
	in.released.Store(6)
	run.await(t, func() bool { return strings.Contains(run.badRows(), "no such group") })
	run.stop(t)
	run = start(t, sums(in, mirrored, false, 3), dir)
	run.await(t, func() bool { return copied.shows(last) })

	for step, want := range map[string]string{"rows 4": `{"A":4,"B":2,"C":"c"}`, "totals b": "3"} {
		var got []string
		step, key, _ := strings.Cut(step, " ")
		for e, err := range run.job.State(t.Context(), step, key) {
			if err != nil {
				t.Fatal(err)
			}
			got = append(got, string(e.Value))
		}
		if !slices.Equal(got, []string{want}) {
			t.Errorf("the state of %q in step %q is %q, want %s", key, step, got, want)
		}
	}
	run.stop(t)
}
