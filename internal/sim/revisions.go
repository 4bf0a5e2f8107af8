package sim

import (
	"cmp"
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
	st.fold = func(msgid.Alias) stepFold { return &revisedFold{windowFold{step: st, closed: none}, none} }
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

// A revisedFold closes its windows later, and tells their changes until then.
type revisedFold struct {
	windowFold
	now int64
}

func (f *revisedFold) watermark(now int64, emit func(*stepOutput, value)) {
	all := f.now == none || floor(now, revisedEvery) > floor(f.now, revisedEvery)
	f.now = now
	for _, w := range slices.SortedStableFunc(slices.Values(f.open), func(a, b *window) int { return cmp.Compare(a.end, b.end) }) {
		if w.changed && (all || w.end <= now) {
			w.changed = false
			emit(f.step.sides[1], w.value)
		}
	}
	f.windowFold.watermark(now-f.lag(now), emit)
}

// lag returns how much later event time is behind the step.
func (f *revisedFold) lag(now int64) int64 {
	if now == ended {
		return 0
	}
	return int64(itemLateness)
}
