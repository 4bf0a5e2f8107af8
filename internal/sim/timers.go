package sim

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/askback/askback/msgid"
	"github.com/askback/askback/stream"
)

// A timerTable is timers by key: those of package stream, or the oracle's.
type timerTable[K any] interface {
	Set(key K, at time.Time)
	Delete(key K) bool
	Get(key K) (at time.Time, ok bool)
}

// An alarmLogic sets, replaces and deletes timers by its items and by timers that fire. Times are often the same, and often past.
type alarmLogic struct {
	byKey    timerTable[string]
	byNumber timerTable[uint64]
	fired    func(key string, at int64) (before int64) // keeps when a key's timer fired last
}

func (a *alarmLogic) take(v item, out func(item)) {
	key, at, h := shortKey(v), itemTime(v), hashOf(v.Root)
	switch h >> 8 % 5 {
	case 0:
		set, ok := a.byKey.Get(key)
		if a.byKey.Delete(key) && ok {
			v.Value = uint64(set.UnixMilli())
		}
		out(itemOf(v.Root, v.Value))
	case 1:
		a.byNumber.Set(h%4, at.Add(time.Duration(h%700)*time.Millisecond))
	default:
		a.byKey.Set(key, time.Unix(0, floor(at.UnixNano(), 100*time.Millisecond)).Add(time.Duration(h%8)*100*time.Millisecond))
	}
}

// fireKey is called when the timer of a key fires. Some set others, or themselves again.
func (a *alarmLogic) fireKey(key string, at time.Time, out func(item)) {
	v := itemOf(fmt.Sprintf("%s!@%d", key, at.UnixNano()), uint64(a.fired(key, at.UnixNano())))
	out(v)
	switch h := hashOf(v.Root); h % 4 {
	case 0:
		a.byNumber.Set(h>>8%4, at.Add(150*time.Millisecond))
	case 1:
		a.byKey.Set(key, at.Add(50*time.Millisecond))
	}
}

func (a *alarmLogic) fireNumber(n uint64, at time.Time, out func(item)) {
	key := fmt.Sprintf("k%d", n)
	deleted := uint64(0)
	if a.byKey.Delete(key) {
		deleted = 1
	}
	out(itemOf(fmt.Sprintf("%d!@%d", n, at.UnixNano()), deleted))
}

// alarms adds a step with timers by a short key, and others by a number, of event time or of processing time.
func (k *typed) alarms(name string, tasks int, clocked bool, in flow) flow {
	in = in.by(byShort).through()
	st := k.reader(name, itemValue, in)
	st.fold = func(msgid.Alias) stepFold { return newAlarmFold(st, clocked) }
	inputs := []stream.Input[*alarmStepper, item]{stream.OnKeyed(stream.KeyBy(in.s, shortKey), (*alarmStepper).take)}
	if clocked {
		st.fold = func(msgid.Alias) stepFold {
			return &clockedFold{timedFold: newAlarmFold(st, clocked), now: none, blind: true}
		}
		inputs = []stream.Input[*alarmStepper, item]{
			stream.OnKeyed(stream.KeyBy(in.s.ByProcessingTime(), shortKey), (*alarmStepper).take), stream.OnTick(7*time.Millisecond, (*alarmStepper).tick),
		}
	}
	return k.flowOf(st, stream.Process(name, func() *alarmStepper { return &alarmStepper{k: k} }, inputs...)).tasks(tasks)
}

// An alarmStepper runs the logic in one task.
type alarmStepper struct {
	k     *typed
	logic alarmLogic
}

func (p *alarmStepper) Open(c *stream.Context) error {
	byKey, err := stream.OpenTimers(c, "by_key", func(_ *stream.Context, key string, at time.Time, out func(item)) error {
		p.logic.fireKey(key, at, out)
		return p.k.w.outage()
	})
	byNumber, err2 := stream.OpenTimers(c, "by_number", func(_ *stream.Context, n uint64, at time.Time, out func(item)) error {
		p.logic.fireNumber(n, at, out)
		return nil
	})
	fired, err3 := stream.OpenState[string, int64](c, "fired")
	p.logic = alarmLogic{byKey: byKey, byNumber: byNumber, fired: func(key string, at int64) (before int64) {
		last := fired.At(key)
		before, *last = *last, at
		return before
	}}
	return errors.Join(err, err2, err3)
}

// tick is there for its interval, at which the clock is looked at.
func (p *alarmStepper) tick(*stream.Context, time.Time, func(item)) error { return nil }

func (p *alarmStepper) take(_ *stream.Context, v item, out func(item)) error {
	p.k.w.panics()
	if err := p.k.w.outage(); err != nil {
		return err
	}
	p.logic.take(v, out)
	return nil
}

// An alarm is a timer of the oracle.
type alarm[K comparable] struct {
	key   K
	at    int64
	never bool // it was set when all input had ended
}

// alarmList lists the timers in the order in which they were set.
type alarmList[K comparable] struct {
	all   []alarm[K]
	ended bool
}

func (l *alarmList[K]) find(key K) int {
	return slices.IndexFunc(l.all, func(a alarm[K]) bool { return a.key == key })
}

func (l *alarmList[K]) Set(key K, at time.Time) {
	if was, ok := l.Get(key); ok && was.Equal(at) {
		return
	}
	l.Delete(key)
	l.all = append(l.all, alarm[K]{key, at.UnixNano(), l.ended})
}

func (l *alarmList[K]) Delete(key K) bool {
	i := l.find(key)
	if i >= 0 {
		l.all = slices.Delete(l.all, i, i+1)
	}
	return i >= 0
}

func (l *alarmList[K]) Get(key K) (time.Time, bool) {
	if i := l.find(key); i >= 0 {
		return time.Unix(0, l.all[i].at), true
	}
	return time.Time{}, false
}

// next returns the place and the time of the earliest timer that is due; -1 if none is.
func (l *alarmList[K]) next(now int64) (next int, at int64) {
	next = -1
	for i, a := range l.all {
		if a.at <= now && !a.never && (next < 0 || a.at < at) {
			next, at = i, a.at
		}
	}
	return next, at
}

// fire fires the timer at a place.
func (l *alarmList[K]) fire(i int, f func(key K, at time.Time, out func(item)), out func(item)) {
	a := l.all[i]
	l.all = slices.Delete(l.all, i, i+1)
	f(a.key, time.Unix(0, a.at), out)
}

// An alarmFold is the fold of a step with timers.
type alarmFold struct {
	stateless
	step     *step
	byKey    alarmList[string]
	byNumber alarmList[uint64]
	logic    alarmLogic
	clocked  bool
}

func newAlarmFold(st *step, clocked bool) *alarmFold {
	f := &alarmFold{step: st, clocked: clocked}
	fired := map[string]int64{}
	f.logic = alarmLogic{byKey: &f.byKey, byNumber: &f.byNumber, fired: func(key string, at int64) (before int64) {
		before, fired[key] = fired[key], at
		return before
	}}
	return f
}

func (f *alarmFold) take(v value, _ *draws, emit func(*stepOutput, value)) {
	f.logic.take(v.item, f.out(emit))
}

func (f *alarmFold) out(emit func(*stepOutput, value)) func(item) {
	return func(v item) { emit(f.step.main, value{item: v}) }
}

func (f *alarmFold) watermark(now int64, emit func(*stepOutput, value)) {
	f.byKey.ended, f.byNumber.ended = now == ended, now == ended
	if now != ended && !f.clocked { // values of that very time may still come
		now--
	}
	for {
		key, keyAt := f.byKey.next(now)
		number, numberAt := f.byNumber.next(now)
		switch {
		case key >= 0 && (number < 0 || keyAt <= numberAt):
			f.byKey.fire(key, f.logic.fireKey, f.out(emit))
		case number >= 0:
			f.byNumber.fire(number, f.logic.fireNumber, f.out(emit))
		default:
			return
		}
	}
}
