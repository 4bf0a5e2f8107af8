package bench

import (
	"context"
	"errors"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
)

// relay is numbers → id → sink, without keys. The peers have the same record and the same sink, which counts.
func relay(s *Spec, restores bool) (*job, error) {
	j := numbered(s, restores, s.Parallel, s.Parallel)
	j.check = j.checkSum
	b := topology.New("relay")
	b.Spout("source", j.feed(emitNumber)).Parallel(s.Parallel).Fields("n")
	s.middle(b.Bolt("id", bolt.Func(passOn))).Shuffle("source").Fields("n")
	b.Bolt("sink", func() bolt.Bolt { return &counter{sink{m: j.meter}} }).Parallel(s.Parallel).Shuffle("id")
	j.topology = b
	return j, nil
}

// relayTyped is relay in package stream. Isolate keeps its two hops.
func relayTyped(s *Spec, restores bool) (*job, error) {
	j := numbered(s, restores, s.Parallel, s.Parallel)
	j.check = j.checkSum
	t := stream.New("relay")
	numbers := stream.From(t, "source", feedOf[int64]{j.meter, func(n int64, out func(int64)) { out(n) }}).Parallel(s.Parallel)
	stream.To(stream.Map(numbers, "id", func(n int64) int64 { return n }).Isolate(), "sink", &counter{sink{m: j.meter}})
	j.topology = t.Builder()
	return j, nil
}

// A counter is a sink that counts numbers and adds them up.
type counter struct{ sink }

func (k *counter) Execute(ctx context.Context, t tuple.Tuple, _ bolt.Emitter) error {
	return k.Write(ctx, t.Int(0))
}

func (k *counter) New() stream.Writer[int64] { return &counter{sink{m: k.m}} }

func (k *counter) Write(_ context.Context, n int64) error {
	k.print += uint64(n)
	k.tick()
	if k.m.sampled(n) {
		k.time(n)
	}
	return nil
}

// checkSum compares the number and the sum of what arrived with what was emitted. Losses and duplicates of the same run are
// set off against each other.
func (m *meter) checkSum(prior *Resume) (v verdict, _ error) {
	arrived, sum, err := m.arrived()
	if err != nil {
		return v, err
	}
	var want uint64
	for j := range m.sources { // it emitted j, j+s, j+2s and so on, of s sources
		calls := uint64(m.sources[j].n.Load())
		v.Expected += int64(calls)
		want += calls*uint64(j) + uint64(len(m.sources))*(calls*(calls-1)/2)
	}
	if prior != nil && !m.restores {
		arrived += prior.Arrived
	}
	v.Lost, v.Duplicated = max(0, v.Expected-arrived), max(0, arrived-v.Expected)
	if m.restores && arrived == v.Expected && sum != want {
		return v, errors.New("as many results as there should be, but not the same")
	}
	return v, nil
}

// relayFused is relay as one operator: each step is a call of the next. The last one drops the number, since a sink is an operator
// of its own, and so the source counts.
func relayFused(s *Spec, restores bool) (*job, error) {
	j := numbered(s, restores, s.Parallel, 1)
	j.filters = true
	j.check = func(*Resume) (verdict, error) {
		return verdict{}, errors.New("no number leaves the operator that has emitted it")
	}
	t := stream.New("relay")
	numbers := stream.From(t, "source", feedOf[int64]{j.meter, func(n int64, out func(int64)) { out(n) }}).Parallel(s.Parallel)
	ids := stream.Map(numbers, "id", func(n int64) int64 { return n })
	none := stream.Filter(ids, "null", func(int64) bool { return false })
	stream.To(none.Global(), "sink", sinkFunc[int64](func(int64) error { return nil }))
	j.topology = t.Builder()
	return j, nil
}

// feedOf is meter.feed for package stream.
type feedOf[T any] struct {
	m    *meter
	emit func(n int64, out func(T))
}

func (f feedOf[T]) New() stream.Reader[T] {
	r := &feedReader[T]{feed: feed{m: f.m}}
	r.emit = func(n int64, _ spout.Emitter) error {
		f.emit(n, r.out)
		return nil
	}
	return r
}

type feedReader[T any] struct {
	feed
	out func(T)
}

func (r *feedReader[T]) Next(ctx context.Context, out func(T)) error {
	r.out = out
	return r.feed.Next(ctx, nil)
}
