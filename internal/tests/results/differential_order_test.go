package results

import (
	"time"

	"github.com/askback/askback/stream"
)

// step is more than that in which event time moves. A value that waits for event time is released within it.
const step = time.Second

func sorting(s *scenario, st *stage) {
	by, keyed := keying{of: func(value) string { return "" }}, s.chance(2)
	if keyed {
		s.has(st, "Sort of each key")
		by, st.isolate = s.keying(st), false // a shuffle behind it would deal the values out
	} else {
		s.has(st, "Sort")
		st.tasks = 0
	}
	s.waits(st, step, "Sort")
	st.plain, st.ordered = func(in []value) []value { return in }, by.of
	st.build = func(b *builder, in pipe) pipe {
		var sorted pipe
		if keyed {
			sorted = stream.KeyBy(in, by.of).Sort(st.name)
		} else {
			sorted = stream.Sort(in, st.name)
		}
		b.readLate(st.name+"-late", stream.Late[value](sorted))
		return closing(st, placed(st, sorted))
	}
}

// alone reports whether one task reads all values. Some steps then take them in the order in which they come.
func (s *scenario) alone() bool { return len(s.sources) == 1 && len(s.sources[0].queues) == 1 }

// inOrder returns the values by key, for a step that must take them in the order of their times. Where they come from
// several tasks of sources, the step sees to that itself.
func (b *builder) inOrder(st *stage, in pipe, by keying) stream.Keyed[string, value] {
	in = stream.Map(in, st.name+"-canonical", canonical(by))
	if b.alone() {
		in = closing(st, stream.Sort(in, st.name+"-sort").DropLate())
	}
	return stream.KeyBy(in, value.key)
}

func deduplicating(s *scenario, st *stage) {
	s.has(st, "Deduplicate")
	by, d := s.keying(st), s.units(1, 6)
	st.say("for %v", d)
	s.waits(st, d+step, "Deduplicate")
	if s.alone() && len(s.stages) == 0 {
		st.tasks = 0
		st.say("in the order of arrival")
		st.plain = func(in []value) []value { return deduplicated(in, by.of, d) }
		st.build = func(_ *builder, in pipe) pipe {
			return closing(st, placed(st, stream.KeyBy(in, by.of).Deduplicate(st.name, d).DropLate()))
		}
		return
	}
	st.plain = func(in []value) []value { return deduplicated(sorted(mapped(in, canonical(by))), value.key, d) }
	st.build = func(b *builder, in pipe) pipe {
		return closing(st, placed(st, b.inOrder(st, in, by).Deduplicate(st.name, d).DropLate()))
	}
}
