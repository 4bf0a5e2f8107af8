package results

import (
	"fmt"
	"slices"
	"time"

	"github.com/askback/askback/stream"
)

type pipe = stream.Stream[value]

// A stage is a few steps of a pipeline, with the loops that give the same result. It emits no value that is earlier
// than those it is made of.
type stage struct {
	name  string
	text  []string
	build func(b *builder, in pipe) pipe
	plain func(in []value) []value
	// blur removes from a result what the input does not determine. The oracle goes on from what such a stage emitted.
	blur func(value) value
	// places returns in how many results a value is. It is set where late values change more than their own results.
	places func(value) int
	// sessionKey is set for sessions.
	sessionKey func(value) string
	// ordered is set if the results of each of its keys are in the order of their times.
	ordered func(value) string

	reach    time.Duration // a result is due, and its time is, at most that long after the time of a value
	lateness time.Duration
	waits    bool // for event time
	closes   bool // it declares CloseIdle
	atEnd    bool // it emits when the input ends
	untimed  bool // its results have no event time, so it is the last stage

	tasks             int // 0: the default
	isolate, observed bool
}

func (st *stage) say(format string, args ...any) {
	st.text = append(st.text, fmt.Sprintf(format, args...))
}

// has records a feature of a stage.
func (s *scenario) has(st *stage, feature string) {
	s.note(feature)
	st.say("%s", feature)
}

// placed gives the main step of a stage its tasks.
func placed[T any](st *stage, s stream.Stream[T]) stream.Stream[T] {
	if st.tasks > 0 {
		s = s.Parallel(st.tasks)
	}
	if st.isolate {
		s = s.Isolate()
	}
	return s
}

// asValues ends a stage whose main step emits another type.
func asValues[T any](st *stage, s stream.Stream[T], f func(T) value) pipe {
	return stream.Map(s, st.name+"-value", f).TimeBy(value.when)
}

func (s *scenario) drawStages() {
	kinds := []func(*scenario, *stage){
		computing, computing, fixedWindows, fixedWindows, sessionWindows, calendarWindows, calendarWindows,
		folding, folding, remembering, reminding, join, enrich,
		lookup, lookup, nondeterministic, sorting, deduplicating, numbering,
	}
	n := pick(s, 1, 2, 2, 3, 3, 4)
	if s.timing != punctual {
		n = 1
		kinds = []func(*scenario, *stage){
			fixedWindows, fixedWindows, fixedWindows, sessionWindows, calendarWindows, join, sorting, folding,
		}
		s.note([]string{resumed: "values after CloseIdle", unruly: "late values"}[s.timing])
	}
	for i := range n {
		st := &stage{name: fmt.Sprint("s", i), tasks: pick(s, 0, 0, 1, 2, 2, 3), isolate: s.chance(5), observed: s.chance(3)}
		pick(s, kinds...)(s, st)
		if st.tasks > 0 {
			st.say("%d tasks", st.tasks)
		}
		if st.isolate {
			s.has(st, "Isolate")
		}
		if s.stages = append(s.stages, st); st.untimed {
			break
		}
	}
	s.stages[len(s.stages)-1].observed = true
}

// waits marks a stage that waits for event time, and draws whether it declares CloseIdle. It does not behind a stage
// that keeps its results while the sources are idle, as these would then be late.
func (s *scenario) waits(st *stage, reach time.Duration, what string) {
	st.waits, st.reach = true, reach
	keeps := slices.ContainsFunc(s.stages, func(before *stage) bool { return before.waits && !before.closes })
	if st.closes = s.closes && !keeps && (s.timing == resumed || !s.chance(8)); st.closes {
		s.note("CloseIdle of " + what)
		st.say("CloseIdle")
	}
}

func (s *scenario) keying(st *stage) keying {
	by := pick(s, keyings...)
	s.has(st, "by "+by.name)
	return by
}

func computing(s *scenario, st *stage) {
	k, rebalance := s.Int64N(5), s.chance(2)
	var add func(in pipe) pipe
	switch s.IntN(3) {
	case 0:
		s.has(st, "Map")
		f := func(v value) value {
			v.N, v.Key = v.N*3+k, string(rune('a'+(v.At.Hour()+v.At.Minute())%3))
			return v
		}
		add = func(in pipe) pipe { return stream.Map(in, st.name, f) }
		st.plain = func(in []value) []value { return mapped(in, f) }
	case 1:
		s.has(st, "Filter")
		keep := func(v value) bool { return (v.N+k)%4 != 0 }
		add = func(in pipe) pipe { return stream.Filter(in, st.name, keep) }
		st.plain = func(in []value) []value { return filtered(in, keep) }
	default:
		s.has(st, "FlatMap")
		f := func(v value, out func(value)) {
			for range (v.N + k) % 3 {
				out(v)
			}
		}
		add = func(in pipe) pipe { return stream.FlatMap(in, st.name, f) }
		st.plain = func(in []value) []value { return flatMapped(in, f) }
	}
	if rebalance {
		s.has(st, "Rebalance")
	}
	st.build = func(_ *builder, in pipe) pipe {
		if rebalance {
			in = in.Rebalance()
		}
		return placed(st, add(in))
	}
}

func fixedWindows(s *scenario, st *stage) {
	size := s.units(2, 10)
	every, offset, windows := size, time.Duration(0), stream.Tumbling(size)
	if s.chance(2) {
		every = s.units(1, int(size/s.unit)-1)
		windows = stream.Hopping(size, every)
		s.has(st, "Hopping")
	} else {
		s.has(st, "Tumbling")
	}
	if s.chance(2) {
		offset = time.Duration(s.between(1, 2*int(every/s.unit)-1)) * s.unit / 2 * pick[time.Duration](s, 1, -1)
		windows = windows.Offset(offset)
		s.has(st, "Offset")
	}
	st.say("size %v, every %v, offset %v", size, every, offset)
	spans := func(at time.Time) []span { return fixedSpans(at, size, every, offset) }
	if every < size {
		st.places = func(v value) int { return len(spans(v.At)) }
	}
	key := s.windows(st, windows, size, true)
	st.plain = func(in []value) []value { return windowed(in, key, spans) }
}

func sessionWindows(s *scenario, st *stage) {
	gap := s.units(1, 5)
	s.has(st, "Sessions")
	st.say("gap %v", gap)
	key := s.windows(st, stream.Sessions(gap), gap, false)
	st.plain = func(in []value) []value { return sessions(in, key, gap) }
	st.places, st.sessionKey = func(value) int { return 1 }, key
}

func calendarWindows(s *scenario, st *stage) {
	loc := pick(s, newYork, newYork, newYork, havana, lordHowe, kathmandu, time.UTC)
	windows, label, days := stream.Days(loc), dayLabel, 1
	switch s.IntN(4) {
	case 0:
		first := time.Weekday(s.IntN(7))
		windows, label, days = stream.Weeks(first, loc), weekLabel(first), 7
		s.has(st, "Weeks")
		st.say("from %v", first)
	case 1:
		windows, label, days = stream.Months(loc), monthLabel, 31
		s.has(st, "Months")
	default:
		s.has(st, "Days")
	}
	var offset time.Duration
	if s.chance(4) {
		offset = pick(s, 6*time.Hour, -5*time.Hour-30*time.Minute) // not to an hour that is skipped, or comes twice
		windows = windows.Offset(offset)
		s.has(st, "Offset of a calendar")
	}
	st.say("in %v, offset %v", loc, offset)
	key := s.windows(st, windows, time.Duration(24*days+1)*time.Hour, true)
	st.plain = func(in []value) []value {
		return windowed(in, key, func(at time.Time) []span { return []span{calendarSpan(at, loc, offset, label)} })
	}
}

// windows draws what all kinds of windows have in common, and returns their key.
func (s *scenario) windows(st *stage, windows stream.Windows, longest time.Duration, combines bool) func(value) string {
	by := s.keying(st)
	if s.chance(5) {
		st.lateness = s.units(1, 4)
		s.has(st, "Lateness")
		st.say("of %v", st.lateness)
	}
	s.waits(st, longest+st.lateness, "windows")
	combine := combines && s.timing == punctual && s.chance(2)
	if combine {
		s.has(st, "Combine")
	}
	early := !combine && s.chance(6)
	if early {
		s.has(st, "Early")
	}
	if slices.ContainsFunc(s.stages, func(before *stage) bool { return before.waits }) {
		s.note("windows of results")
	}
	st.build = func(b *builder, in pipe) pipe {
		w := stream.Window(stream.KeyBy(in, by.of), windows)
		if st.lateness > 0 {
			w = w.Lateness(st.lateness)
		}
		if early {
			w = w.Early(2 * s.unit)
		}
		if st.closes {
			w = w.CloseIdle()
		}
		if combine {
			w = w.Combine().DropLate()
		}
		results := placed(st, stream.AggregateWindow(w, st.name, stream.Fold((*summary).add, (*summary).merge)))
		if !combine {
			b.readLate(st.name+"-late", stream.Late[value](results))
		}
		if st.lateness > 0 || early {
			b.readRevisions(st, stream.Map(stream.Revisions(results), st.name+"-revised", func(r stream.Revision[string, summary]) value {
				if r.Gone {
					return value{At: r.Start}
				}
				return windowResult(r.Key, r.Start, r.End, r.Value)
			}))
		}
		return asValues(st, results, func(r stream.Result[string, summary]) value {
			return windowResult(r.Key, r.Start, r.End, r.Value)
		})
	}
	return by.of
}

// afterAll is the time of results that come when the input ends. No watermark is beyond it.
var afterAll = time.Date(2150, 1, 1, 0, 0, 0, 0, time.UTC)

// folding is Count, Reduce or Aggregate, most often with keys that expire.
func folding(s *scenario, st *stage) {
	by, kind := s.keying(st), pick(s, "Count", "Reduce", "Aggregate")
	if s.timing != punctual {
		kind, st.places = pick(s, "Reduce", "Aggregate"), func(value) int { return 1 }
	}
	s.has(st, kind)
	after, gap := time.Duration(0), time.Duration(1<<63-1)
	if st.atEnd = s.chance(5); !st.atEnd {
		after = s.units(1, 6)
		gap = after
		s.has(st, "ExpireAfter")
		st.say("%v", after)
		s.waits(st, after, "ExpireAfter")
	}
	combine := kind != "Aggregate" && st.atEnd && !s.chance(4)
	if combine {
		s.has(st, "Combine of a fold")
	}
	reduce := func(sum, v value) value {
		n := sum.N + v.N
		sum = latest(sum, v).owned()
		sum.N = n
		return sum
	}
	counted := func(key string, n int64) value { return value{Key: key, N: n, At: afterAll} }
	result := func(key string, s summary) value {
		if st.atEnd {
			return s.result(key, afterAll, "")
		}
		return s.result(key, s.Latest.At.Add(after), "")
	}
	reduced := func(key string, v value) value { return result(key, summary{1, v.N, latest(v, v)}) }
	st.untimed = kind == "Count" && !st.atEnd
	st.build = func(_ *builder, in pipe) pipe {
		k := stream.KeyBy(in, by.of)
		if after > 0 {
			k = k.ExpireAfter(after)
		}
		if combine {
			k = k.Combine()
		}
		switch kind {
		case "Count":
			return asValues(st, closing(st, placed(st, k.Count(st.name))),
				func(e stream.Entry[string, int64]) value { return counted(e.Key, e.Value) })
		case "Reduce":
			return asValues(st, closing(st, placed(st, stream.Reduce(k, st.name, reduce))),
				func(e stream.Entry[string, value]) value { return reduced(e.Key, e.Value) })
		}
		return asValues(st, closing(st, placed(st, stream.Aggregate(k, st.name, (*summary).add))),
			func(e stream.Entry[string, summary]) value { return result(e.Key, e.Value) })
	}
	st.plain = func(in []value) []value {
		return bursts(in, by.of, gap, func(key string, run []value) value {
			s := summarized(run)
			switch kind {
			case "Count":
				return counted(key, s.Count)
			case "Reduce":
				s.Count = 1
			}
			return result(key, s)
		})
	}
}

// closing declares CloseIdle for the main step of a stage that has it.
func closing[T any](st *stage, s stream.Stream[T]) stream.Stream[T] {
	if st.closes {
		return s.CloseIdle()
	}
	return s
}

// keyless draws which key stands for none.
func (s *scenario) keyless(st *stage) (is func(string) bool, declared bool) {
	if declared = s.chance(3); declared {
		s.has(st, "Keyless")
	}
	return func(key string) bool { return declared && (key == "b" || key == "h1") }, declared
}

func join(s *scenario, st *stage) {
	if s.features["Join"] { // pairs of pairs are too many
		computing(s, st)
		return
	}
	s.has(st, "Join")
	by, kind := s.keying(st), pick(s, "Inner", "Left", "Right", "Full")
	s.has(st, kind+" join")
	j := joining{key: by.of, left: kind == "Left" || kind == "Full", right: kind == "Right" || kind == "Full"}
	var within stream.Interval
	if s.chance(3) {
		size := s.units(1, 6)
		within, j.alone = stream.SameWindow(size), size
		j.meet = func(l, r time.Time) (time.Time, bool) {
			w := fixedSpans(l, size, size, 0)[0]
			return w.end.Add(-1), w == fixedSpans(r, size, size, 0)[0]
		}
		st.say("SameWindow(%v)", size)
	} else {
		lower := s.units(-3, 2)
		upper := lower + s.units(0, 4)
		within, j.alone = stream.Between(lower, upper), max(lower.Abs(), upper.Abs())
		j.meet = func(l, r time.Time) (time.Time, bool) {
			return slices.MaxFunc([]time.Time{l, r}, time.Time.Compare), r.Sub(l) >= lower && r.Sub(l) <= upper
		}
		st.say("Between(%v, %v)", lower, upper)
	}
	j.alone += step
	var keyless bool
	j.keyless, keyless = s.keyless(st)
	s.waits(st, j.alone, "Join")
	st.plain = j.joined
	st.build = func(b *builder, in pipe) pipe {
		left, right := b.sides(st, in)
		joined := stream.Join(stream.KeyBy(left, by.of), stream.KeyBy(right, by.of), within)
		if keyless {
			joined = joined.Keyless(j.keyless)
		}
		if st.closes {
			joined = joined.CloseIdle()
		}
		emit := map[string]func(string) pairs{
			"Inner": joined.Inner, "Left": joined.Left, "Right": joined.Right, "Full": joined.Full,
		}[kind]
		return b.paired(st, emit(st.name), func(p stream.Pair[value, value]) value {
			switch {
			case !p.HasRight:
				return pairResult(&p.Left, nil, p.Left.At.Add(j.alone))
			case !p.HasLeft:
				return pairResult(nil, &p.Right, p.Right.At.Add(j.alone))
			}
			return pairResult(&p.Left, &p.Right, p.At)
		})
	}
}

func enrich(s *scenario, st *stage) {
	s.has(st, "Enrich")
	by, deletes := s.keying(st), s.chance(2)
	e := enriching{key: by.of, outer: s.chance(2), deletes: func(row value) bool { return deletes && row.N%3 == 0 }}
	if deletes {
		s.has(st, "DeleteWhen")
	}
	if s.chance(3) {
		e.valid = s.units(1, 6)
	}
	st.say("outer %v, Expire %v", e.outer, e.valid)
	var keyless bool
	e.keyless, keyless = s.keyless(st)
	s.waits(st, step, "Enrich")
	version := func(v value) value {
		v = canonical(by)(v)
		v.Right = true
		return v
	}
	st.plain = func(in []value) []value {
		return e.enriched(mapped(in, func(v value) value {
			if v.Right {
				return version(v)
			}
			return v
		}))
	}
	st.build = func(b *builder, in pipe) pipe {
		left, right := b.sides(st, in)
		enriched := stream.Enrich(stream.KeyBy(left, by.of), stream.KeyBy(stream.Map(right, st.name+"-version", version), value.key))
		if e.valid > 0 {
			enriched = enriched.Expire(e.valid)
		}
		if deletes {
			enriched = enriched.DeleteWhen(e.deletes)
		}
		if keyless {
			enriched = enriched.Keyless(e.keyless)
		}
		if st.closes {
			enriched = enriched.CloseIdle()
		}
		emit := enriched.Inner
		if e.outer {
			emit = enriched.Left
		}
		return b.paired(st, emit(st.name), func(p stream.Pair[value, value]) value {
			if !p.HasRight {
				return pairResult(&p.Left, nil, p.At)
			}
			return pairResult(&p.Left, &p.Right, p.At)
		})
	}
}
