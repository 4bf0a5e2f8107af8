package stream

import (
	"time"
	"unsafe"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/state"
)

// ExpireAfter forgets a key of Count, Reduce or Aggregate that has had no value for d of event time, at least a
// millisecond. Its result is emitted then, and a value that is d or more after the key's last one begins anew. So the
// state holds the keys of that time, and not all that there ever were.
//
// The results are those of the values sorted by time, however far one source is read ahead of another: a value waits
// until event time has reached it. With Every, where one chain of single tasks leads from one source to the step, the
// function gets a value as it comes, unless one that comes later could put it into another result.
//
// No late value is lost. It joins the open result of its key, or begins one. If it is d or more before that result, it
// is a result of its own.
//
// If the stream does not know when its values happened, a key gets its time when event time moves next: the newest
// watermark of the step's inputs, plus the bound of AssignTime. Keys then expire later than they should, by how the
// watermarks come. TimeBy makes the results exact. With ByProcessingTime the time of a value is that of its arrival.
func (k Keyed[K, T]) ExpireAfter(d time.Duration) Keyed[K, T] {
	k.g.setExpire(d)
	k.g.read = readTime[T]
	return k
}

// An expiring ends the results of a folding whose keys have had no value for a time. A key has one open result at most.
type expiring struct {
	ordering
	fold  *folding
	add   func(unsafe.Pointer) // adds a value to the open result of its key
	keys  keySpans
	fresh []uint64 // the numbers of the spans that are Fresh
	bound int64    // how much later than the next watermark a value of one source may be
	eager bool     // a value need not wait for those before it
	buf   []byte

	written *state.Map[string, int64] // what earlier rules stored; see upgrade
}

// expiring makes the port of a folding whose keys expire.
func (f *folding) expiring(p *part, after time.Duration, read timeReader) push {
	n, x := p.node, f.x
	e := &expiring{ordering: newOrdering(x, n, read), fold: f, add: f.take(f).at, keys: keySpans{after: int64(after)}, bound: trustOf(n).bound()}
	e.eager = f.counts || f.changes && e.sequential || n.panics
	take := e.take
	p.advance, p.end = e.advance, e.end
	if !n.clocked {
		p.over = e.over
	}
	if f.changes {
		p.tick = func(time.Time) { e.flush() }
	}
	p.prepare = func(ctx bolt.Context) (err error) {
		if !x.rules.ExpiresKeysByWatermark() {
			return e.prepare(ctx)
		}
		if f.expiry, err = openExpiry(ctx, "results", after, f.expire); err != nil {
			return err
		}
		take, p.advance, p.end = e.add, f.expiry.advance, func(int64) int64 { return minTime }
		if f.changes {
			p.tick = func(time.Time) { f.flush() }
		}
		return f.open(ctx)
	}
	return push{at: func(v unsafe.Pointer) { take(v) }}
}

func (e *expiring) prepare(ctx bolt.Context) (err error) {
	own := ctx.State().Within("results")
	if e.written, err = state.Open[string, int64](own, "written"); err != nil {
		return err
	}
	if err := e.keys.open(own); err != nil {
		return err
	}
	if err := e.open(own); err != nil {
		return err
	}
	return e.fold.open(ctx)
}

// find makes the books of a restored task.
func (e *expiring) find() {
	if !e.restored() {
		return
	}
	e.upgrade()
	e.keys.find()
	for number, _, s := e.keys.spans.From(0); s != nil; number, _, s = e.keys.spans.From(number + 1) {
		if s.Fresh {
			e.fresh = append(e.fresh, number)
		}
	}
}

// upgrade converts what earlier rules stored: for each key the step's time before its last value. That value was about
// the bound later, or up to a tick. But if a watermark followed the last value of all, that one tells its time.
func (e *expiring) upgrade() {
	later := e.bound
	if e.node.clocked {
		later = int64(e.node.tick)
	}
	lastKey, last := "", minTime
	for key, at := range e.written.All() {
		if at >= last {
			lastKey, last = key, at
		}
		s := keySpan{First: minTime, Last: min(at+later, maxTime), Fresh: at == minTime}
		e.keys.spans.Put(key, s)
		e.written.Delete(key)
	}
	all := e.sequential && e.x.op.parallel == 1 && e.node.ports[0].edges[0].from.node.assigns // it has had each value
	if s, ok := e.keys.spans.Get(lastKey); ok && last > minTime && all && !e.node.clocked {
		e.keys.spans.Entry(lastKey).Last = max(s.Last, min(e.now+later, maxTime))
	}
}

// text returns the key of a value. It is valid until the next call, whatever is emitted.
func (e *expiring) text(v unsafe.Pointer) []byte {
	e.buf = e.fold.key.append(e.buf[:0], v)
	return e.buf
}

func (e *expiring) take(v unsafe.Pointer) {
	e.find()
	if e.when == nil && !e.node.clocked {
		e.takeUntimed(v)
		return
	}
	switch at, ok := e.timeOf(v); {
	case !ok:
	case e.reached(at), e.eager && e.certain(at, v) && (e.fold.counts || !e.held.has(at)):
		e.apply(at, v)
	default:
		if e.node.panics {
			e.aside(v) // a panic must come while the runtime can give the value up
		}
		e.wait(at, v)
	}
}

// certain reports whether a value belongs to the open result of its key, or begins one, whatever comes in time.
func (e *expiring) certain(at int64, v unsafe.Pointer) bool {
	if s, ok := e.keys.spans.Peek(e.text(v)); ok && (s.Fresh || s.Last+e.keys.after > e.now) {
		return at < s.Last+e.keys.after
	}
	return at-e.keys.after < e.now
}

// apply adds a value to its result.
func (e *expiring) apply(at int64, v unsafe.Pointer) {
	key := e.text(v)
	s, open := e.keys.spans.Peek(key)
	switch {
	case open && !s.Fresh && at >= s.Last+e.keys.after:
		text := unsafe.String(unsafe.SliceData(key), len(key))
		e.keys.spans.Delete(text)
		e.fold.expire(text)
		fallthrough
	case !open:
		e.keys.begin(key, keySpan{First: at, Last: at})
	case at <= s.First-e.keys.after: // it is late, and its result has ended
		e.fold.put(string(key), e.aside(v))
		e.fold.changed(key) // so the open result is the last that Every emits
		return
	case at < s.First || at > s.Last:
		*e.keys.spans.At(key) = keySpan{min(s.First, at), max(s.Last, at), s.Fresh}
	}
	e.add(v)
}

// aside returns a state that holds one value, and belongs to no key.
func (e *expiring) aside(v unsafe.Pointer) unsafe.Pointer {
	s := e.fold.states.make()
	e.fold.aside = s
	e.add(v)
	e.fold.aside = nil
	return s
}

// takeUntimed adds a value whose time is unknown. The next watermark will stand for it.
func (e *expiring) takeUntimed(v unsafe.Pointer) {
	key := e.text(v)
	if s, open := e.keys.spans.Peek(key); !s.Fresh {
		if !open {
			e.keys.begin(key, keySpan{First: minTime, Last: minTime})
		}
		e.keys.spans.At(key).Fresh = true
		e.fresh = append(e.fresh, e.keys.spans.Number(key))
	}
	e.add(v)
}

// stamp gives the Fresh keys their time, when a watermark has come.
func (e *expiring) stamp(now int64) {
	if len(e.fresh) > 0 && !e.node.clocked {
		now = e.x.latest(now, e.bound)
	}
	for _, number := range e.fresh {
		_, key, _ := e.keys.spans.From(number)
		s := e.keys.spans.Entry(key)
		s.Last, s.Fresh = max(s.Last, now), false
	}
	e.fresh = e.fresh[:0]
}

// advance adds the values that event time has reached, and emits the results that end between and after them. Those
// that are open when the input ends are emitted by finish.
//
// After CloseIdle the watermarks are behind the step's clock. Keys go by the watermarks, so that none ends early.
func (e *expiring) advance(now int64) {
	e.find()
	e.rise(now)
	if now != endOfTime {
		e.stamp(now)
	}
	e.release(func(at int64, v unsafe.Pointer) {
		if len(e.fresh) == 0 {
			e.expire(at)
		}
		e.apply(at, v)
	})
	if now == endOfTime {
		return
	}
	e.expire(now)
	for at, ok := e.held.next(); ok && e.eager && e.x.err == nil && e.certain(at, e.held.peek()); at, ok = e.held.next() {
		_, v := e.held.take()
		e.apply(at, v)
	}
}

// over ends all results, when only an input without event time is left before the step.
func (e *expiring) over() {
	e.fresh = e.fresh[:0]
	e.expire(endOfTime)
}

// expire emits and forgets the results that have ended.
func (e *expiring) expire(now int64) {
	for e.x.err == nil {
		key, ok := e.keys.ended(now)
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
	if _, shown := e.kept.Get("shown"); !shown && e.now == minTime && e.sequential && e.keys.spans.Len() == 0 && e.held.has(maxTime) {
		e.kept.Put("shown", 1)
		v := e.held.peek()
		e.fold.put(string(e.text(v)), e.aside(v))
	}
}

// end returns when the last result ends that has no value after the time limit.
func (e *expiring) end(limit int64) int64 {
	e.find()
	if mark := e.x.newest(); mark > minTime { // not the step's clock, which the last CloseIdle has moved
		e.stamp(mark)
	} else if e.when == nil { // no time is known, so none can be reached
		e.over()
	}
	last := e.held.last(limit)
	for _, s := range e.keys.spans.All() {
		if s.Last <= limit || e.when == nil {
			last = max(last, s.Last)
		}
	}
	if last == minTime {
		return minTime
	}
	return last + e.keys.after
}
