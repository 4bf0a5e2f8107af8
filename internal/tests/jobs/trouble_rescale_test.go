package jobs

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/faults"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/state"
	"github.com/askback/askback/state/disk"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
)

func shopAndItem(s sale) string { return s.Shop + "/" + s.Item }

// countedBy counts sales that come by their shop under some key.
func countedBy(j *job, rounds, tasks int, key func(sale) string) *stream.Topology {
	top := stream.New("job")
	to(j, keep(stream.KeyBy(from(j, top, "in", round(rounds)...), sale.shop), 0, countUnder(key)).Parallel(tasks))
	return top
}

// undivided wants a run to fail with a text, before any output.
func (j *job) undivided(t topology.Topology, text string, more ...askback.Option) {
	j.Helper()
	if err := j.run(t, more...); err == nil || !strings.Contains(err.Error(), text) || len(j.lines) > 0 {
		j.Fatalf("%v after the output %q, want %q", err, j.lines, text)
	}
}

func TestRescaleAfterRestartKeepsSubkeys(t *testing.T) {
	t.Parallel()
	eitherStop(t, func(j *job, first func(topology.Topology)) {
		first(countedBy(j, 5, 1, shopAndItem))
		j.must(countedBy(j, 5, 1, shopAndItem)) // it sees no value
		j.must(countedBy(j, 6, 3, shopAndItem))
		j.want(eight("s%d 6")...)
	})
}

func TestRescaleCountingBolt(t *testing.T) {
	t.Parallel()
	for _, by := range [][]string{{"shop"}, {"shop", "item"}} {
		j := newJob(t)
		j.must(bolts(j, 1, 2, by...))
		j.must(bolts(j, 2, 3, by...))
		j.want(eight("s%d 2")...)
	}
}

// A ruler has counts by shop, and rules.
type ruler struct {
	keeper[string, int64]
	rules *stream.State[string, int64]
}

func (r *ruler) Open(c *stream.Context) (err error) {
	if r.rules, err = stream.OpenState[string, int64](c, "rules"); err != nil {
		return err
	}
	return r.keeper.Open(c)
}

func putRule(r *ruler, _ *stream.Context) { r.rules.Put("limit", 7) }
func getRule(r *ruler) int64              { n, _ := r.rules.Get("limit"); return n }

func withRules(j *job, rounds, rules, tasks int, put func(*ruler, *stream.Context), get func(*ruler) int64) *stream.Topology {
	top := stream.New("job")
	to(j, stream.Process("keep", func() *ruler { return new(ruler) },
		stream.OnKeyed(stream.KeyBy(from(j, top, "in", round(rounds)...), sale.shop), func(r *ruler, _ *stream.Context, v sale, out func(string)) error {
			out(fmt.Sprint(countUnder(sale.shop)(r.s, v), " of ", get(r)))
			return nil
		}),
		stream.On(from(j, top, "rules", make([]sale, rules)...).Broadcast(), func(r *ruler, c *stream.Context, _ sale, _ func(string)) error {
			put(r, c)
			return nil
		})).Parallel(tasks))
	return top
}

func TestRescaleKeyedStateBesideBroadcast(t *testing.T) {
	t.Parallel()
	j := newJob(t)
	for i, tasks := range []int{2, 5, 1} {
		if j.must(withRules(j, i+1, 1, tasks, putRule, getRule)); i > 0 {
			j.want(eight("s%d " + fmt.Sprint(i+1, " of 7"))...)
		}
	}
}

// A mapBolt does what a test wants with a map, and writes the result.
type mapBolt struct {
	countBolt
	f func(m *state.Map[string, int64], shop string) int64
}

func (b *mapBolt) Execute(ctx context.Context, t tuple.Tuple, _ bolt.Emitter) error {
	return sink[string]{b.j}.Write(ctx, fmt.Sprint(t.String(0), " ", b.f(b.n, t.String(0))))
}

// A frameBolt counts the values of one field, many at a time.
type frameBolt struct {
	countBolt
	field int
}

func (b *frameBolt) ExecuteFrame(ctx context.Context, tuples *tuple.Batch, _ bolt.Emitter) error {
	tuples.Take(100)
	keys := tuples.AppendBytes(nil, b.field)
	slices.Reverse(keys)
	for i, n := range b.n.AtEach(keys) {
		*n++
		_ = sink[string]{b.j}.Write(ctx, fmt.Sprintf("%s %d", keys[i], *n))
	}
	return nil
}

func byShop(j *job, rounds, tasks int, made func() bolt.Bolt) *topology.Builder {
	from[sale](j, stream.New("unused"), "in")
	f := feed[sale]{values: round(rounds), read: j.feeds[0]}
	b := topology.New("job")
	b.Spout("in", spout.Func(func() spout.Spout { return shopSpout{f.New()} })).Fields("shop", "item")
	b.Bolt("count", made).Parallel(tasks).GroupBy("in", "shop")
	return b
}

func TestRescaleBoltOfFrames(t *testing.T) {
	t.Parallel()
	j := newJob(t)
	made := func() bolt.Bolt { return &frameBolt{countBolt{j: j}, 0} }
	j.must(byShop(j, 2, 1, made))
	j.must(byShop(j, 3, 3, made))
	j.want(eight("s%d 3")...)
	j.must(byShop(j, 4, 2, made), j.edited(j.parting(), askback.StateEdit{Step: "count", Load: jsonEntries(`{"key":"s8","value":1}`)}))
	j.want(eight("s%d 4")...)
}

// A peekBolt counts by shop, many sales at a time, and emits another entry beside each count.
type peekBolt struct {
	countBolt
	other string
}

func (b *peekBolt) Execute(_ context.Context, t tuple.Tuple, out bolt.Emitter) error {
	n := b.n.At(t.Bytes(0))
	*n++
	own := *n
	other, _ := b.n.Get(b.other)
	return out.Emit(fmt.Sprint(t.String(0), " ", own, " ", other))
}

func (b *peekBolt) ExecuteFrame(ctx context.Context, tuples *tuple.Batch, out bolt.Emitter) (err error) {
	for err == nil && tuples.Next() {
		err = b.Execute(ctx, tuples.Tuple(), out)
	}
	return err
}

type lineBolt struct{ j *job }

func (b lineBolt) Execute(ctx context.Context, t tuple.Tuple, _ bolt.Emitter) error {
	return sink[string](b).Write(ctx, t.String(0))
}

func peeking(j *job, rounds, tasks int, other string) topology.Topology {
	from[sale](j, stream.New("unused"), "in")
	f, b := feed[sale]{values: round(rounds), read: j.feeds[0]}, topology.New("job")
	b.Spout("in", spout.Func(func() spout.Spout { return shopSpout{f.New()} })).Fields("shop", "item")
	b.Bolt("count", func() bolt.Bolt { return &peekBolt{countBolt{j: j}, other} }).Parallel(tasks).GroupBy("in", "shop").Fields("line")
	b.Bolt("out", func() bolt.Bolt { return lineBolt{j} }).Shuffle("count")
	return b
}

// misses runs a job that must fail since a task lacks an entry, and returns its output.
func (j *job) misses(t topology.Topology) []string {
	j.Helper()
	j.until = func() bool { return j.written() == 8 }
	if err := j.run(t); err == nil || !strings.Contains(err.Error(), "give the bolt one task") {
		j.Fatalf("%v after the output %q", err, j.lines)
	}
	return j.lines
}

// grouped returns the option to begin from the last run's state, with a grouping key for each entry.
func (j *job) grouped(group func(key []byte) []byte) askback.Option {
	file := j.parting()
	return j.edited(file, askback.StateEdit{Step: "count", Load: func(yield func(askback.StateEntry, error) bool) {
		askback.SavedState(j.Context(), file, "count")(func(e askback.StateEntry, err error) bool {
			e.Group = group(e.Key)
			return yield(e, err)
		})
	}})
}

func TestFramesThatUseTheEntryOfAnotherKey(t *testing.T) {
	t.Parallel()
	j := newJob(t)
	j.must(peeking(j, 2, 1, "s0"))
	j.must(peeking(j, 2, 2, "s0")) // without input
	j.must(peeking(j, 2, 4, "s0"))
	before := j.misses(peeking(j, 3, 4, "s0"))
	j.must(peeking(j, 3, 1, "s0"))
	got := slices.Concat(before, j.lines)
	slices.Sort(got)
	j.lines = slices.Compact(got) // the bolt that writes them is no transactional sink
	j.want(eight("s%d 3 3")...)
}

// No task can tell a key that was never there from one that has gone to another task.
func TestFramesThatLookForAnAbsentKey(t *testing.T) {
	t.Parallel()
	j := newJob(t)
	j.must(peeking(j, 2, 1, "none"))
	j.misses(peeking(j, 3, 3, "none"))
	j.must(peeking(j, 4, 3, "none"), j.grouped(func(key []byte) []byte { return key }))
	j.lines = slices.DeleteFunc(j.lines, func(line string) bool { return strings.HasSuffix(line, " 3 0") })
	j.want(eight("s%d 4 0")...)
}

func TestFramesThatUseEntriesWithAGroup(t *testing.T) {
	t.Parallel()
	j := newJob(t)
	made := func() bolt.Bolt { return &frameBolt{countBolt{j: j}, 1} }
	first := func([]byte) []byte { return []byte(`"s0"`) }
	j.must(byShop(j, 1, 1, made))
	j.must(byShop(j, 2, 1, made), j.grouped(first))
	j.undivided(byShop(j, 3, 3, made), "ExecuteFrame does not tell which tuples use them")
	if j.must(byShop(j, 3, 3, made), j.grouped(first)); len(j.lines) != 8 {
		t.Errorf("the job went on with %q", j.lines)
	}
}

// State that has no one task to go to is refused, also after a restart, and the job goes on as it was.
func TestRescaleIsRefused(t *testing.T) {
	t.Parallel()
	type program func(j *job, rounds, tasks int) topology.Topology
	type counts = *state.Map[string, int64]
	ofMap := func(f func(counts, string) int64) program {
		return func(j *job, rounds, tasks int) topology.Topology {
			return byShop(j, rounds, tasks, func() bolt.Bolt { return &mapBolt{countBolt{j: j}, f} })
		}
	}
	ofRules := func(put func(*ruler, *stream.Context), get func(*ruler) int64) program {
		return func(j *job, rounds, tasks int) topology.Topology { // the rule comes after the first sales
			return withRules(j, rounds, min(1, rounds-1), tasks, put, get)
		}
	}
	for name, c := range map[string]struct {
		program
		tasks int
		want  string
	}{
		"read by others": {ofMap(func(m counts, shop string) int64 { m.Put(shop, 1); n, _ := m.Get("s0"); return n }), 1, "several keys share"},
		"made anew":      {ofMap(func(m counts, _ string) int64 { m.Delete("last"); m.Put("last", 1); return 0 }), 1, "several keys share"},
		"numbers":        {ofMap(func(m counts, shop string) int64 { m.Put(shop, int64(m.NextNumber())); return 0 }), 1, "numbers of its entries"},
		"one in each task": {ofMap(func(m counts, shop string) int64 {
			if m.Len() == 0 {
				m.Put("first", 1)
			}
			return 0
		}), 2, "two tasks have had one of the same key"},
		"frames": {func(j *job, rounds, tasks int) topology.Topology {
			return byShop(j, rounds, tasks, func() bolt.Bolt { return &frameBolt{countBolt{j: j}, 1} })
		}, 1, "grouping key is unknown"},
		"rules from counts": {ofRules(func(r *ruler, _ *stream.Context) { r.rules.Put("limit", int64(r.s.Len())) }, getRule), 1, "grouping key is unknown"},
		"rules by task":     {ofRules(func(r *ruler, c *stream.Context) { r.rules.Put(c.Task().Alias.String(), 1) }, getRule), 2, "the tasks differ"},
		"rules that count": {ofRules(putRule, func(r *ruler) int64 {
			if getRule(r) > 0 {
				*r.rules.At("limit")++
			}
			return 0
		}), 1, "and also by other calls"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			j := newJob(t)
			for rounds := range 3 {
				j.must(c.program(j, rounds+1, c.tasks))
			}
			j.undivided(c.program(j, 3, 3-c.tasks), c.want)
			if j.must(c.program(j, 4, c.tasks)); len(j.lines) != 8 {
				t.Errorf("the job went on with %q", j.lines)
			}
		})
	}
}

// An idBolt adds each number to an entry whose key follows from the grouping key, and deletes some.
// It fails if the entry is not as a sequential program has it.
type idBolt struct {
	sums    *state.Map[int64, int64]
	ballast *state.Map[int64, []byte]
	weight  int
}

func (b *idBolt) Prepare(c bolt.Context) (err error) {
	if b.sums, err = state.Open[int64, int64](c, "sums"); err == nil {
		b.ballast, err = state.Open[int64, []byte](c, "ballast")
	}
	return err
}

func (b *idBolt) Execute(_ context.Context, t tuple.Tuple, _ bolt.Emitter) error {
	id, n, want := t.Int(1), t.Int(2), t.Int(3)
	if n == 0 {
		b.ballast.Put(t.Int(0), make([]byte, b.weight))
	}
	if *b.sums.Entry(id) += n; *b.sums.Entry(id) != want {
		return bolt.Permanent(fmt.Errorf("the sum is %d", *b.sums.Entry(id)))
	}
	if n%5 == 0 {
		b.sums.Delete(id)
	}
	return nil
}

func TestRescaleWithKills(t *testing.T) {
	t.Parallel()
	const each = 10_000
	seed := rand.Uint64()
	t.Log("seed", seed)
	r, sums, rows := rand.New(rand.NewPCG(seed, 0)), map[int64]int64{}, make([][4]int64, 3*each)
	for n := range int64(len(rows)) {
		key := r.Int64N(2000) - 1000
		id := key + 10_000*r.Int64N(3)
		sums[id] += n
		if rows[n] = [4]int64{key, id, n, sums[id]}; n%5 == 0 {
			delete(sums, id)
		}
	}
	for where, weight := range map[string]int{"memory": 0, "files": 17 << 20, "disk": 0} {
		t.Run(where, func(t *testing.T) {
			t.Parallel()
			j := newJob(t)
			for i, tasks := range []int{1, 3, 2} {
				from[sale](j, stream.New("unused"), "in")
				read, b := j.feeds[0], topology.New("job")
				b.Spout("in", spout.Generate(0, func(n int64, out spout.Emitter) error {
					if n == int64((i+1)*each) {
						read.Store(true)
						return spout.ErrIdle
					}
					return out.Emit(rows[n][0], rows[n][1], rows[n][2], rows[n][3])
				})).Fields("key", "id", "n", "sum")
				sum := b.Bolt("sum", func() bolt.Bolt { return &idBolt{weight: weight} }).Parallel(tasks).GroupBy("in", "key")
				if where == "disk" {
					sum.OnDisk(disk.New(16 << 20))
				}
				j.killing(b, "sum", 2)
			}
		})
	}
}

// killing is must, and kills the first task of an operator some times, once it has taken a snapshot.
func (j *job) killing(t topology.Topology, operator string, times int32) {
	j.Helper()
	var control atomic.Pointer[faults.Controller]
	var kills atomic.Int32
	var killed msgid.Incarnation
	j.until = func() bool { return kills.Load() == times }
	j.must(t, faults.Control(control.Store), askback.WithSnapshotEvery(10*time.Millisecond), askback.OnProgress(func(p askback.Progress) {
		for _, task := range p.Tasks {
			due := task.Alias == msgid.Alias{Operator: operator} && task.Incarnation > killed && (task.Counts.Snapshots > 0 || killed > 0)
			if c := control.Load(); c != nil && due && kills.Load() < times && c.Kill(task.Alias) {
				killed = task.Incarnation
				kills.Add(1)
			}
		}
	}))
}
