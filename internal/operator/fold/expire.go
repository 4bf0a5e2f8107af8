package fold

import (
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/operator/expiry"
	"github.com/askback/askback/internal/operator/order"
	"github.com/askback/askback/internal/operator/timeline"
	"github.com/askback/askback/state"
)

// An Expiry describes ExpireAfter.
type Expiry struct {
	After  time.Duration
	Bound  int64 // how much later than the next watermark a value of one source may be
	Panics bool  // the step's error policy includes them

	// For the upgrade of formats 1 and 2.
	Tick   time.Duration
	HasAll bool // the step has had each value of one AssignTime
}

// Expiring makes the step of a fold whose keys expire.
func Expiring(x operator.Host, s Spec, in order.Input, how Expiry, next func(operator.Ref)) *operator.Part {
	f := newTask(x, s, next)
	e := &expiring{Order: order.New(x, in), Expiry: how, x: x, fold: f, add: f.take, keys: expiry.Spans{After: int64(how.After)}}
	e.eager = s.counts || s.Changes && in.Sequential || how.Panics
	if s.Running {
		e.add = f.takeRunning
	}
	take, flush := e.take, e.flush
	p := &operator.Part{Ports: []operator.Push{{At: func(v operator.Ref) { take(v) }}}, Advance: e.advance, End: e.end, Finish: f.finish}
	p.Waiting = e.Waiting
	if !in.Clocked {
		p.Over = e.over
	}
	if s.Changes {
		p.Tick = func(time.Time) { flush() }
	}
	p.Imported = func() {
		e.find()
		e.adopt()
		f.catchUp()
		e.Release(e.apply) // the clock may be another task's, which was further
	}
	p.Prepare = func(ctx bolt.Context) (err error) {
		if !x.Rules().ExpiresKeysByWatermark() {
			return e.prepare(ctx)
		}
		if f.expiry, err = expiry.OpenFormer(ctx, "results", how.After, f.expire); err != nil {
			return err
		}
		take, flush, p.Advance, p.End = e.add, f.flush, f.expiry.Advance, func(int64) int64 { return timeline.Min }
		return f.open(ctx)
	}
	return p
}

// An expiring ends the results of a fold whose keys have had no value for a time. A key has one open result at most.
type expiring struct {
	order.Order
	Expiry
	x     operator.Host
	fold  *task
	add   func(operator.Ref) // adds a value to the open result of its key
	keys  expiry.Spans
	fresh *timeline.Queue // the numbers of the spans that are Fresh
	eager bool            // a value need not wait for those before it
	buf   []byte

	written *state.Map[string, int64] // what earlier rules stored; see upgrade
}

func (e *expiring) prepare(ctx bolt.Context) (err error) {
	own := ctx.State().Within("results")
	if e.written, err = state.Open[string, int64](own, "written"); err != nil {
		return err
	}
	e.fresh = e.x.Index().Queue("fresh")
	if err := e.keys.Open(e.x, own); err != nil {
		return err
	}
	if err := e.Open(own); err != nil {
		return err
	}
	e.x.Exports(e.table())
	return e.fold.open(ctx)
}

// table is that of the spans. Its import also finds those that are Fresh.
func (e *expiring) table() operator.Table {
	t := e.keys.Table("spans")
	put, remove := t.Import, t.Remove
	unlist := func(key []byte) {
		if s, _ := e.keys.Keys.Peek(key); s.Fresh {
			e.fresh.Delete(timeline.Item{Number: e.keys.Keys.Number(key)})
		}
	}
	t.Import = func(key []byte, v operator.Ref, _ []int64) {
		unlist(key)
		if put(key, v, nil); operator.As[expiry.Span](v).Fresh {
			e.fresh.Add(0, e.keys.Keys.Number(key))
		}
	}
	t.Remove = func(key []byte, _ []int64) {
		unlist(key)
		remove(key, nil)
	}
	return t.After(e.find)
}

// find makes the indexes of a restored task.
func (e *expiring) find() {
	if !e.Restored() || e.keys.Due.Load() {
		return
	}
	e.upgrade()
	e.keys.Find()
	for number, _, s := e.keys.Keys.From(0); s != nil; number, _, s = e.keys.Keys.From(number + 1) {
		if s.Fresh {
			e.fresh.Add(0, number)
		}
	}
}

// upgrade converts what earlier rules stored: for each key the step's time before its last value. That value was about
// the bound later, or up to a tick. But if a watermark followed the last value of all, that one tells its time.
func (e *expiring) upgrade() {
	later := e.Bound
	if e.Clocked {
		later = int64(e.Tick)
	}
	lastKey, last := "", timeline.Min
	for key, at := range e.written.All() {
		if at >= last {
			lastKey, last = key, at
		}
		s := expiry.Span{First: timeline.Min, Last: min(at+later, timeline.Max), Fresh: at == timeline.Min}
		e.keys.Keys.Put(key, s)
		e.written.Delete(key)
	}
	if s, ok := e.keys.Keys.Get(lastKey); ok && last > timeline.Min && e.HasAll && !e.Clocked {
		e.keys.Keys.Entry(lastKey).Last = max(s.Last, min(e.Now+later, timeline.Max))
	}
}

// text returns the key of a value. It is valid until the next call, whatever is emitted.
func (e *expiring) text(v operator.Ref) []byte {
	e.buf = e.fold.key.Append(e.buf[:0], v)
	return e.buf
}

func (e *expiring) take(v operator.Ref) {
	e.find()
	if e.Times == nil && !e.Clocked {
		e.takeUntimed(v)
		return
	}
	switch at, ok := e.TimeOf(v); {
	case !ok:
	case e.Reached(at), e.eager && e.certain(at, v) && (e.fold.counts || !e.Held.Has(at)):
		e.apply(at, v)
	default:
		if e.Panics {
			e.aside(v) // a panic must come while the runtime can give the value up
		}
		e.Wait(at, v)
	}
}

// certain reports whether a value belongs to the open result of its key, or begins one, whatever comes in time.
func (e *expiring) certain(at int64, v operator.Ref) bool {
	if s, ok := e.keys.Keys.Peek(e.text(v)); ok && (s.Fresh || s.Last+e.keys.After > e.Now) {
		return at < s.Last+e.keys.After
	}
	return at-e.keys.After < e.Now
}

// apply adds a value to its result.
func (e *expiring) apply(at int64, v operator.Ref) {
	key := e.text(v)
	s, open := e.keys.Keys.Peek(key)
	switch {
	case open && !s.Fresh && at >= s.Last+e.keys.After:
		text := operator.View(key)
		e.keys.Keys.Delete(text)
		e.fold.expire(text)
		fallthrough
	case !open:
		e.keys.Begin(key, expiry.Span{First: at, Last: at})
	case at <= s.First-e.keys.After: // it is late, and its result has ended
		e.fold.put(string(key), e.aside(v))
		e.fold.changed(key) // so the open result is the last that Every emits
		if e.fold.Running {
			e.fold.put(string(key), e.fold.kept.Find(key))
		}
		return
	case at < s.First || at > s.Last:
		*e.keys.Keys.At(key) = expiry.Span{First: min(s.First, at), Last: max(s.Last, at), Fresh: s.Fresh}
	}
	e.add(v)
}

// aside returns a state that holds one value, and belongs to no key.
func (e *expiring) aside(v operator.Ref) operator.Ref {
	s := e.fold.States.Make()
	e.fold.aside = s
	e.fold.take(v)
	e.fold.aside = nil
	return s
}

// adopt gives spans to results that were exported without any, as if each had just had a value of unknown time.
func (e *expiring) adopt() {
	if e.keys.Keys.Len() >= e.fold.kept.Len() {
		return
	}
	for number, key, s := e.fold.kept.From(0); s != nil; number, key, s = e.fold.kept.From(number + 1) {
		if _, has := e.keys.Keys.Get(key); has {
			continue
		}
		e.fresh.Add(0, e.keys.Keys.NextNumber())
		e.keys.Begin([]byte(key), expiry.Span{First: timeline.Min, Last: timeline.Min, Fresh: true})
	}
}

// takeUntimed adds a value whose time is unknown. The next watermark will stand for it.
func (e *expiring) takeUntimed(v operator.Ref) {
	key := e.text(v)
	if s, open := e.keys.Keys.Peek(key); !s.Fresh {
		if !open {
			e.keys.Begin(key, expiry.Span{First: timeline.Min, Last: timeline.Min})
		}
		e.keys.Keys.At(key).Fresh = true
		e.fresh.Add(0, e.keys.Keys.Number(key))
	}
	e.add(v)
}

// stamp gives the Fresh keys their time, when a watermark has come.
func (e *expiring) stamp(now int64) {
	if _, some := e.fresh.First(); some && !e.Clocked {
		now = e.x.Latest(now, e.Bound)
	}
	for d, ok := e.fresh.First(); ok; d, ok = e.fresh.First() {
		e.fresh.Delete(d)
		key, _ := e.keys.Keys.ByNumber(d.Number)
		s := e.keys.Keys.Entry(key)
		s.Last, s.Fresh = max(s.Last, now), false
	}
}

// advance adds the values that event time has reached, and emits the results that end between and after them. Those
// that are open when the input ends are emitted by finish.
//
// After CloseIdle the watermarks are behind the step's clock. Keys go by the watermarks, so that none ends early.
func (e *expiring) advance(now int64) {
	e.find()
	e.Rise(now)
	if now != timeline.End {
		e.stamp(now)
	}
	e.Release(func(at int64, v operator.Ref) {
		if _, some := e.fresh.First(); !some {
			e.expire(at)
		}
		e.apply(at, v)
	})
	if now == timeline.End {
		return
	}
	e.expire(now)
	for at, ok := e.Held.Next(); ok && e.eager && !e.x.Failed() && e.certain(at, e.Held.Peek()); at, ok = e.Held.Next() {
		_, v := e.Held.Take()
		e.apply(at, v)
	}
}

// over ends all results, when only an input without event time is left before the step.
func (e *expiring) over() {
	if e.fresh == nil { // under the rules of formats 1 and 2 there are no spans
		return
	}
	e.fresh.Clear()
	e.expire(timeline.End)
}

// expire emits and forgets the results that have ended.
func (e *expiring) expire(now int64) {
	for !e.x.Failed() {
		key, ok := e.keys.Ended(now)
		if !ok {
			return
		}
		e.fold.expire(key)
	}
}

// flush emits the changed results. The first value of a source is among them, though it waits: event time begins only
// with the second one, which a quiet source may not have for long.
func (e *expiring) flush() {
	e.find()
	e.fold.flush()
	if _, shown := e.Kept.Get("shown"); !shown && e.Now == timeline.Min && e.Sequential && e.keys.Keys.Len() == 0 && e.Held.Has(timeline.Max) {
		e.Kept.Put("shown", 1)
		v := e.Held.Peek()
		e.fold.put(string(e.text(v)), e.aside(v))
	}
}

// end returns when the last result ends that has no value after the time limit.
func (e *expiring) end(limit int64) int64 {
	e.find()
	if mark := e.x.Newest(); mark > timeline.Min { // not the step's clock, which the last CloseIdle has moved
		e.stamp(mark)
	} else if e.Times == nil { // no time is known, so none can be reached
		e.over()
	}
	last := e.Held.Last(limit)
	for _, s := range e.keys.Keys.All() {
		if s.Last <= limit || e.Times == nil {
			last = max(last, s.Last)
		}
	}
	if last == timeline.Min {
		return timeline.Min
	}
	return last + e.keys.After
}
