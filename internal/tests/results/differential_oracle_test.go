package results

// The oracle: what each step must emit, as loops over all its values. This file knows nothing of package stream, of
// watermarks or of tasks. Results are in no order.

import (
	"slices"
	"time"
)

func flatMapped(in []value, f func(value, func(value))) (out []value) {
	for _, v := range in {
		f(v, func(v value) { out = append(out, v) })
	}
	return out
}

func mapped(in []value, f func(value) value) []value {
	return flatMapped(in, func(v value, out func(value)) { out(f(v)) })
}

func filtered(in []value, keep func(value) bool) []value {
	return slices.DeleteFunc(slices.Clone(in), func(v value) bool { return !keep(v) })
}

func byTime(a, b value) int { return a.At.Compare(b.At) }

func sorted(in []value) []value { return slices.SortedStableFunc(slices.Values(in), byTime) }

// grouped returns the values of each key in the order of their times.
func grouped(in []value, key func(value) string) map[string][]value {
	groups := map[string][]value{}
	for _, v := range sorted(in) {
		groups[key(v)] = append(groups[key(v)], v)
	}
	return groups
}

func summarized(values []value) (s summary) {
	for _, v := range values {
		s.add(v)
	}
	return s
}

// bursts calls f with each run of values of one key that are less than gap apart.
func bursts(in []value, key func(value) string, gap time.Duration, f func(key string, run []value) value) (out []value) {
	for k, values := range grouped(in, key) {
		from := 0
		for i, v := range values {
			if i == len(values)-1 || values[i+1].At.Sub(v.At) >= gap {
				out = append(out, f(k, values[from:i+1]))
				from = i + 1
			}
		}
	}
	return out
}

func sessions(in []value, key func(value) string, gap time.Duration) []value {
	return bursts(in, key, gap, func(k string, run []value) value {
		return windowResult(k, run[0].At, run[len(run)-1].At.Add(gap), summarized(run))
	})
}

// A span is the times from start on and before end, in UTC.
type span struct{ start, end time.Time }

// fixedSpans returns the windows that hold a time. One begins at offset after 1970, and one at each multiple of every
// from there.
func fixedSpans(at time.Time, size, every, offset time.Duration) (all []span) {
	start := time.Unix(0, (at.UnixNano()-int64(offset))/int64(every)*int64(every)+int64(offset)).UTC()
	for ; start.Add(size).After(at); start = start.Add(-every) {
		all = append(all, span{start, start.Add(size)})
	}
	return all
}

// calendarSpan returns the times around at that have the same label on a wall clock that is offset slow. It searches
// for them, and does not compute a midnight, which some days lack and some have twice.
func calendarSpan(at time.Time, loc *time.Location, offset time.Duration, label func(year int, month time.Month, day int) int) span {
	const quarter = 15 * time.Minute // all offsets are multiples of it
	labelOf := func(t time.Time) int {
		_, east := t.In(loc).Zone()
		return label(t.UTC().Add(time.Duration(east)*time.Second - offset).Date())
	}
	own := labelOf(at)
	farthest := func(direction time.Duration) time.Time {
		t := at.UTC().Truncate(quarter)
		for _, stride := range []time.Duration{24 * time.Hour, 2 * time.Hour, quarter} {
			for labelOf(t.Add(direction*stride)) == own {
				t = t.Add(direction * stride)
			}
		}
		return t
	}
	return span{farthest(-1), farthest(1).Add(quarter)}
}

func dayLabel(year int, month time.Month, day int) int {
	return int(time.Date(year, month, day, 0, 0, 0, 0, time.UTC).Unix() / 86400)
}

func monthLabel(year int, month time.Month, _ int) int { return year*12 + int(month) }

func weekLabel(first time.Weekday) func(int, time.Month, int) int {
	return func(year int, month time.Month, day int) int {
		for time.Date(year, month, day, 0, 0, 0, 0, time.UTC).Weekday() != first {
			day--
		}
		return dayLabel(year, month, day)
	}
}

func windowed(in []value, key func(value) string, spans func(time.Time) []span) (out []value) {
	for k, values := range grouped(in, key) {
		windows := map[span][]value{}
		for _, v := range values {
			for _, s := range spans(v.At) {
				windows[s] = append(windows[s], v)
			}
		}
		for s, values := range windows {
			out = append(out, windowResult(k, s.start, s.end, summarized(values)))
		}
	}
	return out
}

// deduplicated goes through the values in their order, and returns each that is not near one of its key that it has
// returned.
func deduplicated(in []value, key func(value) string, d time.Duration) (out []value) {
	for _, v := range in {
		if !slices.ContainsFunc(out, func(passed value) bool { return key(passed) == key(v) && v.At.Sub(passed.At).Abs() < d }) {
			out = append(out, v)
		}
	}
	return out
}

// numbered numbers the values of each key from 1, and begins anew after each gap.
func numbered(in []value, gap time.Duration) (out []value) {
	for _, values := range grouped(in, value.key) {
		n := int64(0)
		for i, v := range values {
			if n++; i > 0 && v.At.Sub(values[i-1].At) >= gap {
				n = 1
			}
			v.N = n
			out = append(out, v)
		}
	}
	return out
}

func distinct(in []value) (out []value) {
	for _, same := range grouped(in, value.String) {
		out = append(out, same[0])
	}
	return out
}

// A joining is the rules of a join.
type joining struct {
	key         func(value) string
	keyless     func(string) bool
	left, right bool // values of that side come out without a partner too
	// meet reports whether two values are close enough, and the time of their pair.
	meet func(l, r time.Time) (at time.Time, ok bool)
	// alone is added to the time of a value that comes out without a partner.
	alone time.Duration
}

func (j joining) joined(in []value) (out []value) {
	paired := make([]bool, len(in))
	for a, l := range in {
		for b, r := range in {
			if l.Right || !r.Right {
				continue
			}
			if at, ok := j.meet(l.At, r.At); ok && j.key(l) == j.key(r) && !j.keyless(j.key(l)) {
				out, paired[a], paired[b] = append(out, pairResult(&l, &r, at)), true, true
			}
		}
	}
	for i, v := range in {
		switch {
		case paired[i]:
		case !v.Right && j.left:
			out = append(out, pairResult(&v, nil, v.At.Add(j.alone)))
		case v.Right && j.right:
			out = append(out, pairResult(nil, &v, v.At.Add(j.alone)))
		}
	}
	return out
}

// An enriching is the rules of a join to a table. The versions of the table are keyed by their Key.
type enriching struct {
	key     func(value) string
	keyless func(string) bool
	deletes func(value) bool
	valid   time.Duration // 0: for ever
	outer   bool
}

func (e enriching) enriched(in []value) (out []value) {
	for _, l := range in {
		if l.Right {
			continue
		}
		var row *value
		for _, r := range in {
			if r.Right && r.Key == e.key(l) && !r.At.After(l.At) && (row == nil || r.At.After(row.At)) {
				row = &r
			}
		}
		if row != nil && (e.keyless(row.Key) || e.deletes(*row) || e.valid > 0 && l.At.Sub(row.At) > e.valid) {
			row = nil
		}
		if row != nil || e.outer {
			out = append(out, pairResult(&l, row, l.At))
		}
	}
	return out
}
