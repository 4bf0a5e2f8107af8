package sim

import (
	"fmt"
	"slices"
	"time"

	"github.com/askback/askback/msgid"
	"github.com/askback/askback/stream"
)

// Results of revised windows are final after itemLateness, and told at each revisedEvery before.
const (
	itemLateness = 400 * time.Millisecond
	revisedEvery = 100 * time.Millisecond
)

// revised adds an aggregation by a short key and by windows that late values change, and steps that make items of its results and of their revisions. Late is
// the items that came when their window was closed for good.
func (k *typed) revised(name string, tasks int, in flow) (results, revisions, late flow) {
	st, s := k.keyed(name, windowValue, tasks, in)
	st.fold = func(msgid.Alias) stepFold { return &revisedFold{step: st, now: none, closed: none} }
	windows := stream.Window(stream.KeyBy(s.TimeBy(itemTime), shortKey), stream.Tumbling(itemWindow)).Lateness(itemLateness).Early(revisedEvery)
	sums := stream.AggregateWindow(windows, name, aggregatedRunning).Parallel(tasks)
	results = k.resultItems(st, sums)
	tooLate, told := st.side("late", itemValue), st.side("revisions", revisionValue)
	early := k.mapper(name+"_revised", itemValue, []reading{{from: told}}, func(v value) item { return revision(v.key, v.start, v.n) })
	revised := stream.Map(stream.Revisions(sums), early.name, func(r stream.Revision[string, uint64]) item {
		return revision(r.Key, r.Start.UnixNano(), r.Value)
	})
	return results, k.flowOf(early, revised), flow{k: k, s: stream.Late[item](sums), outs: []*stepOutput{tooLate}}
}

// revision makes an item of a revision. Each of a window has another root.
func revision(key string, start int64, n uint64) item {
	return itemOf(fmt.Sprintf("%s/%d~%d", key, start/int64(time.Millisecond), n), n)
}

// A revisedFold keeps the sums of its windows as a list.
type revisedFold struct {
	stateless
	step   *step
	now    int64
	closed int64 // windows that end by then
	open   []revisedWindow
}

type revisedWindow struct {
	value
	changed bool // since its last revision
}

func (f *revisedFold) take(v value, _ *draws, emit func(*stepOutput, value)) error {
	start, key := floor(itemTime(v.item).UnixNano(), itemWindow), shortKey(v.item)
	if start+int64(itemWindow) <= f.closed {
		emit(f.step.sides[0], v)
		return nil
	}
	i := slices.IndexFunc(f.open, func(w revisedWindow) bool { return w.start == start && w.key == key })
	if i < 0 {
		i = len(f.open)
		f.open = append(f.open, revisedWindow{value: value{start: start, end: start + int64(itemWindow), key: key}})
	}
	f.open[i].n, f.open[i].changed = aggregated(f.open[i].n, v.item), true
	return nil
}

func (f *revisedFold) watermark(now int64, emit func(*stepOutput, value)) {
	all := f.now == none || floor(now, revisedEvery) > floor(f.now, revisedEvery)
	f.now = now
	byEnd := make([]int, len(f.open))
	for i := range byEnd {
		byEnd[i] = i
	}
	slices.SortStableFunc(byEnd, func(a, b int) int { return int(f.open[a].end - f.open[b].end) })
	for _, i := range byEnd {
		if w := &f.open[i]; w.changed && (all || w.end <= now) {
			w.changed = false
			emit(f.step.sides[1], w.value)
		}
	}
	f.closed = now - f.lag(now)
	for _, i := range byEnd {
		if w := f.open[i]; w.end <= f.closed {
			emit(f.step.main, w.value)
		}
	}
	f.open = slices.DeleteFunc(f.open, func(w revisedWindow) bool { return w.end <= f.closed })
}

// lag returns how much later event time is behind the step.
func (f *revisedFold) lag(now int64) int64 {
	if now == ended {
		return 0
	}
	return int64(itemLateness)
}
