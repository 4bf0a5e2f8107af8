package bench

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
)

// A Workload is a topology to compare strategies on, with a paced source and a way to tell what was lost.
type Workload struct {
	Name  string
	About string
	Unit  string // of throughput, "words"
	Rate  string // of --rate, if it differs: "lines"

	optimistic bool // it has no bolt between source and sink that could be pessimistic

	build func(s *Spec, restores bool) (*job, error)
	loop  func(s *Spec) (loop, error) // the same as a plain loop; nil if there is none
	// byHand is the same as a program of goroutines that hand each other frames; nil if there is none.
	byHand func(ctx context.Context, s *Spec) (loop, error)
}

// A job is a workload made ready for one run.
type job struct {
	*meter
	topology *topology.Builder
	sink     string // the operator at which results arrive
	filters  bool   // few results arrive, so the source counts the throughput
	// worth is how many results that many calls of the sources stand for, if filters is set; nil: as many.
	worth func(calls int64) int64
	// check compares the results with those of a plain sequential program.
	check func(prior *Resume) (verdict, error)
}

// Workloads lists the workloads.
var Workloads = slices.Concat([]*Workload{
	{Name: "relay", About: "numbers through a bolt that passes them on to one that counts them: Storm's ConstSpoutIdBoltNullBolt", Unit: "tuples", build: relay, loop: relayLoop},
	{Name: "relay-typed", About: "the same, written with package stream", Unit: "tuples", build: relayTyped, optimistic: true},
	{Name: "relay-fused", About: "the same as one operator, without a way between tasks", Unit: "tuples", build: relayFused, optimistic: true},
	{Name: "wordcount", About: "lines of Go's own source, again and again → words → a count of each", Unit: "words", Rate: "lines", build: wordcount, loop: wordLoop, byHand: wordsByHand},
	{Name: "wordcount-fused", About: "the same, and the sources split their lines themselves", Unit: "words", Rate: "lines", build: wordcountFused, optimistic: true},
	{Name: "wordcount-typed", About: "the same, written with package stream", Unit: "words", Rate: "lines", build: wordcountTyped, optimistic: true},
	{Name: "wordcount-combined", About: "the same, and the words of a source are counted before they travel", Unit: "words", Rate: "lines", build: wordcountCombined, optimistic: true},
	{Name: "keyed", About: "a count for each of a million keys, drawn from a Zipf distribution of exponent 1.1", Unit: "tuples", build: keyed, loop: keyLoop},
	{Name: "keyed-typed", About: "the same, written with package stream", Unit: "tuples", build: keyedTyped, optimistic: true},
	{Name: "fanout", About: "each tuple to one task and to all tasks, joined again by key", Unit: "joins", Rate: "tuples", build: fanout},
	{Name: "hops", About: "a chain of bolts that pass tuples on, as many as --hops says", Unit: "tuples", build: hops},
}, windowWorkloads(), nexmarkWorkloads())

// WorkloadNamed returns the workload of that name.
func WorkloadNamed(name string) (*Workload, error) {
	var names []string
	for _, w := range Workloads {
		if w.Name == name {
			return w, nil
		}
		names = append(names, w.Name)
	}
	return nil, fmt.Errorf("unknown workload %q: there are %s", name, strings.Join(names, ", "))
}

// RateUnit is what --rate counts.
func (w *Workload) RateUnit() string { return cmp.Or(w.Rate, w.Unit) }

// numbered begins a job whose results are numbered as the tuples of its sources are.
func numbered(s *Spec, restores bool, sources, sinks int) *job {
	j := &job{meter: newMeter(s, sources, sinks, restores), sink: "sink"}
	j.check = j.checkNumbers
	return j
}

// hops is a source, a chain of bolts that pass on what they get, and a sink. A number goes to the same sink always: dealt out,
// it could come to another after a fault, and would seem new there.
func hops(s *Spec, restores bool) (*job, error) {
	if s.Hops < 1 || s.Hops > 16 {
		return nil, fmt.Errorf("bench: a chain of %d hops: want 1 to 16", s.Hops)
	}
	j := numbered(s, restores, s.Parallel, s.Parallel)
	b := topology.New("hops")
	b.Spout("source", j.feed(emitNumber)).Parallel(s.Parallel).Fields("n")
	from := "source"
	for i := range s.Hops {
		to := fmt.Sprintf("hop%d", i+1)
		s.middle(b.Bolt(to, bolt.Func(passOn))).Shuffle(from).Fields("n")
		from = to
	}
	b.Bolt("sink", func() bolt.Bolt { return &taker{sink{m: j.meter}} }).Parallel(s.Parallel).GroupBy(from, "n")
	j.topology = b
	return j, nil
}

func emitNumber(n int64, out spout.Emitter) error { return out.Row().Int(n).Emit() }

func passOn(_ context.Context, t tuple.Tuple, out bolt.Emitter) error {
	return out.Row().Int(t.Int(0)).Emit()
}

// middle declares a bolt between source and sink.
func (s *Spec) middle(n *topology.Node) *topology.Node {
	if n.Parallel(s.Parallel); s.mode != topology.Optimistic {
		n.Nondeterministic(s.mode)
	}
	return n
}

// A taker is a sink that notes each number.
type taker struct{ sink }

func (k *taker) Execute(_ context.Context, t tuple.Tuple, _ bolt.Emitter) error {
	k.arrive(t.Int(0))
	return nil
}

// A sink reports each arrival to the meter. Its counts are its state.
type sink struct {
	m *meter
	*arrivals
}

func (k *sink) Prepare(ctx bolt.Context) error {
	k.arrivals = k.m.sinks[ctx.Task().Alias.Index]
	k.begin()
	return nil
}

func (k *sink) Snapshot() ([]byte, error) { return k.snapshot(), nil }
func (k *sink) Restore(data []byte) error { return k.restore(data) }
func (k *sink) Finish(_ context.Context, _ bolt.Emitter) error {
	k.finish()
	return nil
}
