package results

import (
	"github.com/askback/askback/stream"
	"github.com/askback/askback/stream/streamtest"
)

type (
	output = *streamtest.Output[value]
	pairs  = stream.Stream[stream.Pair[value, value]]
)

// A builder declares the topology of a scenario, and keeps its sinks.
type builder struct {
	*scenario
	h         *streamtest.Harness
	timed     []pipe    // the sources, with event time
	untimed   []*source // the sources of rules
	results   map[*stage]output
	revisions map[*stage]output
	witnesses map[*stage]output // second readers of the stages whose results are not determined
	late      []output
}

func build(h *streamtest.Harness, s *scenario) *builder {
	b := &builder{scenario: s, h: h, results: map[*stage]output{}, revisions: map[*stage]output{}, witnesses: map[*stage]output{}}
	for _, src := range s.sources {
		timed := stream.AssignTime(b.from(src), src.name+"-clock", value.when, src.bound)
		if s.maxAhead != defaultMaxAhead {
			timed = timed.MaxAhead(s.maxAhead)
		}
		if src.isolated {
			timed = timed.Isolate()
		}
		b.timed = append(b.timed, timed)
	}
	in := stream.Merge(b.timed...).TimeBy(value.when)
	for _, st := range s.stages {
		if in = st.build(b, in); st.observed {
			b.results[st] = streamtest.Out(h, st.name+"-out", in)
		}
		if st.blur != nil {
			b.witnesses[st] = streamtest.Out(h, st.name+"-witness", in)
			b.witnesses[st].Isolate()
		}
	}
	return b
}

func (b *builder) from(src *source) pipe {
	in := stream.From(b.h.Topology(), src.name, src).Parallel(len(src.queues))
	if src.idles {
		in = in.IdleAfter(idleAfter)
	}
	return in
}

// rules adds a source without event time, which has one value.
func (b *builder) rules(name string, idles bool) pipe {
	src := &source{name: name, queues: [][]value{{{N: rule}}}, idles: idles}
	b.untimed = append(b.untimed, src)
	return b.from(src)
}

// sides returns the two streams of a join: sources of their own if it is the first stage, or else the halves of one.
func (b *builder) sides(st *stage, in pipe) (left, right pipe) {
	if last := len(b.timed) - 1; st == b.stages[0] && last > 0 {
		return stream.Merge(b.timed[:last]...).TimeBy(value.when), b.timed[last]
	}
	return stream.Filter(in, st.name+"-left", func(v value) bool { return !v.Right }),
		stream.Filter(in, st.name+"-right", func(v value) bool { return v.Right })
}

// paired ends a stage that joins.
func (b *builder) paired(st *stage, joined pairs, f func(stream.Pair[value, value]) value) pipe {
	b.readLate(st.name+"-late", stream.Merge(stream.LateLeft(joined), stream.LateRight(joined)))
	return asValues(st, placed(st, joined), f)
}

func (b *builder) readLate(name string, late pipe) {
	b.late = append(b.late, streamtest.Out(b.h, name, late))
}

func (b *builder) readRevisions(st *stage, revisions pipe) {
	b.revisions[st] = streamtest.Out(b.h, st.name+"-revisions", revisions)
}
