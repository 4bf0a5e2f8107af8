package process

import (
	"fmt"
	"reflect"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/keyed"
	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/operator/expiry"
	"github.com/askback/askback/internal/operator/timeline"
	"github.com/askback/askback/state"
)

// Timers are the timers of one name, to code that is not compiled for the type of their keys.
// Each key has one at most. Those of one time fire in the order in which they were set, also in a
// restored task.
type Timers struct {
	keys
	Times *state.Map[string, int64] // by the texts of the keys
	due   *timeline.Queue           // by the numbers of Times; items of timers that were set anew or deleted are passed over
	p     *Task
	fire  func(at time.Time) error

	followed bool // what a timer emits has its key
}

// OpenTimers opens timers whose keys are of a type. Their methods go by the key at the address key,
// and fire finds its key there.
func (p *Task) OpenTimers(name string, typ reflect.Type, key operator.Ref, fire func(at time.Time) error) (_ *Timers, err error) {
	if p.opened {
		return nil, errOpenedLate
	}
	t := &Timers{p: p, fire: fire}
	if t.keys, err = openKeys(name, typ, key); err != nil {
		return nil, err
	}
	if t.Times, err = state.Open[string, int64](p.own, name); err != nil {
		return nil, err
	}
	if err := p.track(&t.keys, (*keyed.Map)(t.Times)); err != nil {
		return nil, err
	}
	(*keyed.Map)(t.Times).OnUndo(func(r keyed.Row, gone bool) {
		if gone || !p.ended { // else the timer was not due to fire
			t.due.Undone(r, gone)
		}
	})
	t.due = p.x.Index().Queue(name)
	timeline.Follow(t.due, t.Times)
	if p.keyedBy(&t.keys) {
		t.followed = p.x.Followed()
	} else {
		p.x.OneKey()
	}
	p.timers = append(p.timers, t)
	table := operator.Scheduled(name, t.Times, t.due, func(at *int64) int64 { return *at })
	table.Timers = true
	p.export(&t.keys, table)
	return t, nil
}

// SetTo sets the timer of the key.
func (t *Timers) SetTo(at time.Time) {
	p := t.p
	ns, ok := timeline.Nanos(at)
	if !ok {
		p.x.Fail(bolt.Permanent(errTimer(at)))
		return
	}
	key := t.Text()
	if was, ok := t.Times.Peek(key); ok {
		if was == ns {
			return
		}
		t.Times.Delete(operator.View(key))
	}
	if *t.Times.At(key) = ns; p.once && p.Call.Kind == expiry.AtTimer {
		return
	}
	if p.CloseIdle && p.kept != nil {
		p.noteTimer(ns)
	}
	t.due.Add(ns, t.Times.NextNumber()-1)
}

// ring deletes the timer of a key, and calls the processor.
func (t *Timers) ring(number uint64, text string, at int64) error {
	own := append(t.buf[:0], text...)
	if t.buf = own; t.Views { // the processor may keep the key
		t.buf = nil
	}
	if err := t.Decode(own, t.key); err != nil {
		return bolt.Permanent(err)
	}
	if t.followed {
		t.p.x.SetKey(own)
	}
	if t.homes != nil {
		t.p.key = append(t.p.key[:0], text...)
		t.homes.CallFor(number, t.p.key)
		defer t.p.caller.ForNobody()
	}
	t.Times.Delete(text)
	lent := t.p.loans.Len()
	t.p.Outlet.Open()
	err := t.fire(time.Unix(0, at).UTC())
	t.p.Outlet.Shut()
	t.p.loans.Return(lent)
	return err
}

// find schedules the timers of a restored task, unless its index has them. If time has ended, none
// will fire.
func (t *Timers) find() {
	switch whole := t.due.Load(); {
	case t.p.ended:
		t.due.Clear()
	case !whole:
		t.schedule()
	}
}

func (t *Timers) schedule() {
	for number, _, at := t.Times.From(0); at != nil; number, _, at = t.Times.From(number + 1) {
		t.due.Add(*at, number)
	}
}

// errTimer is the error of a timer that is set to no proper event time.
func errTimer(at time.Time) error {
	return fmt.Errorf("a timer is set to %s, which is not between the years 1750 and 2200: set it from the time of the value, "+
		"as Context.EventTime is the zero time before the first watermark", at.Format(time.RFC3339Nano))
}
