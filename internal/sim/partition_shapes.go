package sim

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strconv"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect"
	"github.com/askback/askback/stream"
)

// partitionedShapes read a source of package connect, and write to its sinks. Source "a" always
// writes its records to sink "y"; a shape adds steps that end in "z". The seed decides the rest.
var partitionedShapes = []Shape{
	{Name: "partitions", About: "typed: partitions, copied to a transactional sink", partitioned: func(*partitioned, stream.Stream[record]) {}},
	{Name: "partition_counts", About: "typed: partitions, counted with Combine", timed: true, partitioned: func(k *partitioned, in stream.Stream[record]) {
		counts := stream.KeyBy(in, record.key).Combine().Count(k.keeper).Parallel(k.tasks(2))
		k.to("z", stream.Map(counts, "c", func(e stream.Entry[string, int64]) record { return record{Partition: e.Key, Count: e.Value} }))
		k.counts = true
	}},
	{Name: "partition_windows", About: "typed: a watermark for each partition, windows, and late records", timed: true, partitioned: func(k *partitioned, in stream.Stream[record]) {
		k.to("late", stream.Late[record](k.windows(k.window(in))))
	}},
	{Name: "partition_combine", About: "typed: a watermark for each partition, and windows with Combine", timed: true, partitioned: func(k *partitioned, in stream.Stream[record]) {
		k.windows(k.window(in).Combine().DropLate())
	}},
	{Name: "partition_changed", About: "typed: a partition loses a record that a replay needs", planted: true, partitioned: func(k *partitioned, _ stream.Stream[record]) {
		k.changes = k.exact() && !k.w.has(forgets)
	}},
	{Name: "partition_order", About: "typed: the sequence of each key, through steps with any numbers of tasks", timed: true, partitioned: (*partitioned).sequence},
}

// PartitionedOf returns the scenario with partitions that a seed stands for.
func PartitionedOf(seed uint64) Scenario {
	s := ScenarioOf(seed)
	if s.Form == Rows {
		s.Form = Fused
	}
	s.Shape = partitionedShapes[rand.New(rand.NewPCG(seed, 61)).IntN(len(partitionedShapes))].Name
	return s.Of(s.Shape).Chosen()
}

// A record is a value of these shapes: one of a partition, or a result.
type record struct {
	Partition string
	N         int64  // its offset; of a window's result, the start
	At        int64  // event time, in Unix ns
	Edit      uint64 // of the program that has changed it
	Count     int64
}

func (v record) key() string  { return v.Partition }
func (v record) root() string { return v.Partition + "#" + strconv.Itoa(int(v.N)) }

// weight counts a record in the low 16 bits of a sum, and names it in the others.
func (v record) weight() int64 { return int64(hashOf(v.root()))<<16 | 1 }

// A partitioned holds what is outside a world of such a shape, and what its seed has decided.
type partitioned struct {
	w    *World
	rand *rand.Rand // draws the shape and the input
	topic
	books   map[string][]*book  // by sink and task
	commits map[string][]record // by sink, of all its tasks
	doubled map[string]int      // by sink: how many of those may yet come again; see printed

	plans int // that it has drawn
	variant

	drops     bool // the source drops rejected records; else they go to sink "dead"
	refuses   bool // sink "y" refuses some records
	buries    bool // and they go to sink "refused"; else it drops them
	counts    bool // "z" gets counts
	windowed  bool // "z" gets windows
	sequenced bool // "z" gets each record with a hash of those before it
	changes   bool // a record is yet to be removed
	removed   string

	deployed bool     // a program has begun without a drain
	afresh   bool     // the log has lost a sink's run, so that another one takes the output over
	sleepers []func() // incarnations of sinks that were paused before their claim
}

// exact reports whether the strategy lets a sink commit each value once.
func (k *partitioned) exact() bool { return k.w.strategy.Described().KeepsIDs() }

func (w *World) buildPartitioned() *stream.Topology {
	k := &partitioned{w: w, rand: rand.New(rand.NewPCG(w.scenario.Seed, 62)), books: map[string][]*book{}, commits: map[string][]record{}}
	w.parts = k
	k.draw()
	k.keeper = "b"
	return k.program()
}

// tasks returns the number of a step's tasks: in the first plan that one.
func (k *partitioned) tasks(first int) int {
	if k.plans == 1 {
		return first
	}
	return 1 + k.rand.IntN(3)
}

// program returns the topology. Each call draws another plan, which has the same results.
func (k *partitioned) program() *stream.Topology {
	w := k.w
	k.plans++
	t := stream.New("sim")
	if drift := w.scenario.maxDrift(); drift > 0 {
		t.MaxDrift(drift)
	}
	tasks := 1 + k.rand.IntN(3)
	a := stream.From(t, "a", connect.NewSource(k.newInput)).Parallel(tasks)
	if after := w.scenario.idleAfter(); after > 0 {
		a.IdleAfter(after)
	}
	if k.plans == 1 {
		k.drops = k.rand.IntN(2) == 0
	}
	if k.drops {
		a.Drop()
	} else {
		k.to("dead", stream.Map(stream.DeadLetters[[]byte](a), "letters", k.deadRecord))
	}
	values := stream.TryMap(a, "edit", k.emitted)
	if w.scenario.Bug == OneWatermark {
		tasks = 1 // so that the channel keeps the order
		a.Parallel(tasks).Isolate()
	}
	in := values
	if k.rand.IntN(2) == 0 {
		in, tasks = values.Global(), 1
	}
	y := k.to("y", in).Parallel(tasks)
	if k.plans == 1 {
		k.refuses, k.buries = w.has(Poison), k.rand.IntN(2) == 0
	}
	switch {
	case k.refuses && k.buries:
		k.to("refused", stream.Map(y.DeadLetters(), "refusals", func(d stream.Dead[record]) record { return d.Value }))
	case k.refuses:
		y.Drop()
	}
	if k.extra {
		stream.KeyBy(values, record.key).Count("extra").Parallel(k.tasks(1))
	}
	w.shape.partitioned(k, values)
	return t
}

// emitted is the first step behind the source.
func (k *partitioned) emitted(_ context.Context, v record) (record, error) {
	in := k.w.running
	if in.reads != nil {
		in.reads.emitted(v)
	}
	if in.writer != nil { // without a log its position is taken as it is
		k.w.panics()
	}
	if changed, _ := (in.edit &^ 1).apply(v.root(), 0); changed != 0 { // a Filter would shift the ids
		v.Edit = uint64(in.edit)
	}
	return v, nil
}

func (k *partitioned) deadRecord(d stream.Dead[[]byte]) (v record) {
	if _, err := fmt.Sscanf(string(d.Value), "%s %d", &v.Partition, &v.N); err != nil || d.ID != v.root() || d.Reason != v.root()+": "+errPoison.Error() {
		k.w.violate("I1", "dead letter %s has the record %q and the reason %q", d.ID, d.Value, d.Reason)
	}
	return v
}

func (k *partitioned) window(in stream.Stream[record]) stream.Windowed[string, record] {
	k.windowed = true
	timed := stream.AssignTime(in, "t", func(v record) time.Time { return time.Unix(0, v.At) }, itemLate)
	return stream.Window(stream.KeyBy(timed, record.key), stream.Tumbling(itemWindow))
}

func (k *partitioned) windows(w stream.Windowed[string, record]) stream.Stream[stream.Result[string, int64]] {
	sums := stream.AggregateWindow(w, k.keeper, stream.Sum(record.weight)).Parallel(k.tasks(1 + k.rand.IntN(2)))
	if k.w.scenario.Form == Isolated != (k.plans > 1 && k.rand.IntN(3) == 0) {
		sums.Isolate()
	}
	k.to("z", stream.Map(sums, "c", func(r stream.Result[string, int64]) record {
		return record{Partition: r.Key, N: r.Start.UnixNano(), Count: r.Value}
	}))
	return sums
}

// to ends a stream in a book.
func (k *partitioned) to(name string, in stream.Stream[record]) *stream.SinkStep[record] {
	if k.books[name] == nil {
		k.books[name] = []*book{{}}
	}
	open := func(task bolt.Task) (connect.Output[record, record], error) {
		for len(k.books[name]) <= task.Alias.Index {
			k.books[name] = append(k.books[name], new(book))
		}
		return &bookOutput{k: k, sink: name, task: task, book: k.books[name][task.Alias.Index]}, nil
	}
	if k.w.strategy.Described().Reemits { // it takes no sink of package connect
		return stream.To(in, name, stream.Sink[record](plainSink(open))).Parallel(1)
	}
	o := connect.SinkOptions{AtLeastOnce: !k.exact(), TakeOver: true, MaxRecords: []int{0, 1, 3}[k.rand.IntN(3)]}
	return stream.To(in, name, connect.NewSink(open, o)).Parallel(k.tasks(1))
}
