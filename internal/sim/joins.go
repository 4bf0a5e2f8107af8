package sim

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/askback/askback/msgid"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/topology"
)

// Joins of typed shapes join texts: items hold bytes that are valid during one call only, and a join keeps its values.

func itemText(v item) string { return v.Root + " " + strconv.FormatUint(v.Value, 10) }

func textItem(text string) item {
	i := max(0, strings.LastIndexByte(text, ' '))
	n, _ := strconv.ParseUint(text[min(i+1, len(text)):], 10, 64)
	return itemOf(text[:i], n)
}

func textOf(v *item) string {
	if v == nil {
		return ""
	}
	return itemText(*v)
}

func joinedOf(left, right string, hasLeft, hasRight bool) (joined [2]*item) {
	for i, text := range []string{left, right} {
		if []bool{hasLeft, hasRight}[i] {
			v := textItem(text)
			joined[i] = &v
		}
	}
	return joined
}

func textTime(text string) time.Time { return itemTime(textItem(text)) }
func textKey(text string) string     { return shortKey(textItem(text)) }

// texts adds a step that makes texts of items.
func (k *typed) texts(name string, in flow) (stream.Keyed[string, string], *stepOutput) {
	in = in.through()
	st := k.mapper(name, textValue, in.readings(0), func(v value) item { return v.item })
	s := stream.Map(in.read(), name, itemText)
	if k.isolate() {
		s.Isolate()
	}
	return stream.KeyBy(s.TimeBy(textTime), textKey), st.main
}

// lateTexts adds a step that makes items of the late values of a join's side.
func (k *typed) lateTexts(of *step, name string, s stream.Stream[string]) flow {
	st := k.mapper(of.name+"_"+name, itemValue, []reading{{from: of.side(name, textValue)}}, func(v value) item { return v.item })
	return k.flowOf(st, stream.Map(s, st.name, textItem))
}

// A joint is one kind of join, and its fold.
type joint struct {
	join func(name string, left, right stream.Keyed[string, string]) stream.Stream[stream.Pair[string, string]]
	fold func(st *step) stepFold
}

// join adds a join of two flows by a short key, and a step that makes items of its pairs. Late is the items that came too late, of both.
func (k *typed) join(name string, tasks int, j joint, left, right flow) (pairs, lateLeft, lateRight flow) {
	l, fromLeft := k.texts(name+"_left", left)
	r, fromRight := k.texts(name+"_right", right)
	st := k.step(name, pairValue)
	st.tasks = tasks
	st.inputs = []reading{{0, fromLeft, topology.Keyed, byShort}, {1, fromRight, topology.Keyed, byShort}}
	st.fold = func(msgid.Alias) stepFold { return j.fold(st) }
	joined := j.join(name, l, r).Parallel(tasks)
	if k.isolate() {
		joined.Isolate()
	}
	made := k.mapper(name+"_items", itemValue, []reading{{from: st.main}}, func(v value) item { return paired(v.joined, v.at) })
	pairs = k.flowOf(made, stream.Map(joined, made.name, func(p stream.Pair[string, string]) item {
		return paired(joinedOf(p.Left, p.Right, p.HasLeft, p.HasRight), p.At.UnixNano())
	}))
	return pairs, k.lateTexts(st, "late-left", stream.LateLeft[string](joined)), k.lateTexts(st, "late-right", stream.LateRight[string](joined))
}

// paired makes an item of a pair.
func paired(of [2]*item, at int64) item {
	root, n := "", uint64(0)
	for _, v := range of {
		if v != nil {
			root, n = root+v.Root, n*31+v.Value
		}
		root += "+"
	}
	return itemOf(fmt.Sprintf("%s@%d", root, at), n)
}

// interval joins within bounds, or, if size is not 0, the same window. Outer tells of which sides values come without partner.
func interval(lower, upper, size time.Duration, left, right bool) joint {
	within := stream.Between(lower, upper)
	if size > 0 {
		within = stream.SameWindow(size)
	}
	return joint{
		join: func(name string, l, r stream.Keyed[string, string]) stream.Stream[stream.Pair[string, string]] {
			switch j := stream.Join(l, r, within); {
			case left && right:
				return j.Full(name)
			case left:
				return j.Left(name)
			case right:
				return j.Right(name)
			default:
				return j.Inner(name)
			}
		},
		fold: func(st *step) stepFold {
			f := &joinFold{step: st, outer: [2]bool{left, right}, now: longAgo, size: size, day: cmp.Or(size, 100*time.Millisecond)}
			f.lower, f.upper = [2]int64{int64(lower), int64(-upper)}, [2]int64{int64(upper), int64(-lower)}
			return f
		},
	}
}

// between draws the interval of a join.
func (k *typed) between(left, right bool) joint {
	const ms = time.Millisecond
	bounds := [][3]time.Duration{{-150 * ms, 150 * ms}, {0, 300 * ms}, {-400 * ms, -110 * ms}, {70 * ms, 200 * ms}, {0, 0, itemWindow}}
	b := bounds[k.rand.IntN(len(bounds))]
	return interval(b[0], b[1], b[2], left, right)
}

// longAgo is an event time before all others, with room for an interval.
const longAgo = none / 2

// A joinFold is that of an interval join: the items that still may have a partner, in the order in which they came.
type joinFold struct {
	stateless
	step         *step
	lower, upper [2]int64
	size, day    time.Duration
	outer        [2]bool
	now          int64
	sides        [2][]timedItem
}

// reach returns the first and the last time of an item's partners.
func (f *joinFold) reach(side int, at int64) (first, last int64) {
	if f.size > 0 {
		first = floor(at, f.size)
		return first, first + int64(f.size) - 1
	}
	return at + f.lower[side], at + f.upper[side]
}

func (f *joinFold) dayOf(side int, i timedItem) int64 {
	_, last := f.reach(side, i.at)
	return floor(last, f.day)
}

func (f *joinFold) take(v value, _ *draws, emit func(*stepOutput, value)) {
	i, side := timedOf(v), v.port
	first, last := f.reach(side, i.at)
	if i.at < f.now && (f.size == 0 || last < f.now) {
		emit(f.step.sides[side], v)
		return
	}
	var partners []*timedItem
	for n := range f.sides[1-side] {
		if p := &f.sides[1-side][n]; p.key == i.key && p.at >= first && p.at <= last {
			partners = append(partners, p)
		}
	}
	slices.SortStableFunc(partners, func(a, b *timedItem) int { return cmp.Compare(a.at, b.at) })
	for _, p := range partners {
		pair := value{at: max(i.at, p.at)}
		if f.size > 0 {
			pair.at = last
		}
		pair.joined[side], pair.joined[1-side] = &i.item, &p.item
		emit(f.step.main, pair)
		i.paired, p.paired = true, true
	}
	if f.dayOf(side, i) >= floor(f.now, f.day) {
		f.sides[side] = append(f.sides[side], i)
	} else {
		f.leave(side, i, emit)
	}
}

// leave emits an item that has had no partner, and can have none any more.
func (f *joinFold) leave(side int, i timedItem, emit func(*stepOutput, value)) {
	if f.outer[side] && !i.paired {
		alone := value{at: max(i.at, f.dayOf(side, i)+int64(f.day)-1)}
		alone.joined[side] = &i.item
		emit(f.step.main, alone)
	}
}

// watermark drops the items that have had their time, by days: key by key, and of each key the earliest first.
func (f *joinFold) watermark(now int64, emit func(*stepOutput, value)) {
	f.now = now
	for side := range f.sides {
		type place struct {
			day int64
			key string
		}
		var over []timedItem
		came := map[place]int{}
		f.sides[side] = slices.DeleteFunc(f.sides[side], func(i timedItem) bool {
			day := f.dayOf(side, i)
			if day >= floor(now, f.day) {
				return false
			}
			if _, known := came[place{day, i.key}]; !known {
				came[place{day, i.key}] = len(came)
			}
			over = append(over, i)
			return true
		})
		slices.SortStableFunc(over, func(a, b timedItem) int {
			x, y := f.dayOf(side, a), f.dayOf(side, b)
			return cmp.Or(cmp.Compare(x, y), cmp.Compare(came[place{x, a.key}], came[place{y, b.key}]), cmp.Compare(a.at, b.at))
		})
		for _, i := range over {
			f.leave(side, i, emit)
		}
	}
}

// enrich joins items to the versions of a table, which are valid for some time; 0: until the next one.
func enrich(valid time.Duration, outer bool) joint {
	return joint{
		join: func(name string, l, r stream.Keyed[string, string]) stream.Stream[stream.Pair[string, string]] {
			j := stream.Enrich(l, r)
			if valid > 0 {
				j = j.Expire(valid)
			}
			if outer {
				return j.Left(name)
			}
			return j.Inner(name)
		},
		fold: func(st *step) stepFold { return &enrichFold{step: st, valid: int64(valid), outer: outer, now: longAgo} },
	}
}

// An enrichFold keeps all versions that ever came.
type enrichFold struct {
	stateless
	step    *step
	valid   int64
	outer   bool
	now     int64
	waiting []timedItem
	table   []timedItem
}

func (f *enrichFold) take(v value, _ *draws, emit func(*stepOutput, value)) {
	i := timedOf(v)
	switch late := i.at < f.now; {
	case v.port == 1:
		f.table = append(f.table, i)
		if late {
			emit(f.step.sides[1], v)
		}
	case late:
		emit(f.step.sides[0], v)
	default:
		f.waiting = append(f.waiting, i)
	}
}

func (f *enrichFold) watermark(now int64, emit func(*stepOutput, value)) {
	f.now = now
	for _, i := range takeDue(&f.waiting, now, func(i timedItem) int64 { return i.at + 1 }) { // those before now
		pair := value{at: i.at, joined: [2]*item{&i.item}}
		best := int64(longAgo)
		for n := range f.table {
			r := &f.table[n]
			if r.key == i.key && r.at <= i.at && r.at >= best && (f.valid == 0 || i.at-r.at <= f.valid) {
				pair.joined[1], best = &r.item, r.at
			}
		}
		if pair.joined[1] != nil || f.outer {
			emit(f.step.main, pair)
		}
	}
}
