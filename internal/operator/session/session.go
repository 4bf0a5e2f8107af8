// Package session keeps the open session windows of a task, as a kind of package window. A value
// continues the newest session of its key, or begins one (session.go). An earlier value may extend
// an older session, or merge two (merge.go).
package session

import (
	"reflect"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/operator/timeline"
	"github.com/askback/askback/internal/operator/window"
	"github.com/askback/askback/state"
)

// A sessions is the session windows of one task. Most keys have one open session, the newest, which is found by the key. Older
// ones are open as long as values may come that belong to them. They are found in a set for each key.
type sessions struct {
	*window.Task
	ready bool // the indexes beside the keyed state are made
	gap   int64
	open  *operator.Map   // a session each, by newest and the key; or by older, the span's id and the key
	older *timeline.Index // the first set of a key has its spans
	due   *timeline.Queue
	buf   []byte       // newest and the key of the last value
	other []byte       // of an older session
	held  []byte       // the one of the two that the last value's session is found by
	moved operator.Ref // an accumulator on its way from one session to another

	// Where CloseIdle may close sessions early, the end of each key's last closed session is kept: a value before it has missed that session.
	// It is forgotten a gap later, if the key has no open session. Such a value is then late anyway.
	closed *state.Map[string, int64] // else nil
	forget *timeline.Queue           // by the numbers of closed
}

// A session is one that is open, without its accumulator, which follows its 16 bytes. It ends a gap after Last.
type session struct{ Start, Last int64 }

func (o *session) value() operator.Ref {
	return operator.Field(operator.RefTo(o), 16)
}

// sessionOf returns the type of a session with its accumulator.
func sessionOf(acc reflect.Type) reflect.Type {
	number := reflect.TypeFor[int64]()
	return reflect.StructOf([]reflect.StructField{{Name: "Start", Type: number}, {Name: "Last", Type: number}, {Name: "Value", Type: acc}})
}

// A span is an older session. Its id is a time in it, and so no other one's.
type span struct{ start, id, last int64 }

func (o span) item() timeline.Item {
	return timeline.Item{At: o.start, Number: uint64(o.id) ^ sign, Value: uint64(o.last)}
}

func spanOf(it timeline.Item) span { return span{it.At, int64(it.Number ^ sign), int64(it.Value)} }

// sign keeps the order of times as numbers.
const sign = 1 << 63

const (
	newest = 0
	older  = 1
	idSize = 8
)

// New returns the sessions of a task.
func New(f *window.Task) window.Kind {
	x := f.Host.Index()
	return &sessions{Task: f, gap: int64(f.Size), moved: f.States.Make(), older: x, due: x.Queue("sessions"), forget: x.Queue("closed")}
}

func (s *sessions) Prepare(ctx bolt.Context) (err error) {
	if s.open, err = operator.OpenMap(ctx, "sessions", sessionOf(s.States.Type)); err != nil {
		return err
	}
	s.Host.Exports(s.table())
	s.Serve(s.table(), s.windowOf)
	if s.ClosesEarly() {
		s.closed, err = state.Open[string, int64](ctx, "closed")
		t := operator.Scheduled("closed", s.closed, s.forget, func(end *int64) int64 { return s.forgetting(*end) })
		t.Near = nil // only late values look there
		s.Host.Exports(t)
	}
	return err
}

// Find finds the open sessions of a restored task.
func (s *sessions) Find() {
	if s.ready {
		return
	}
	s.ready = true
	s.Read()
	if s.due.Load() {
		return
	}
	for number, key, o := s.from(0); o != nil; number, key, o = s.from(number + 1) {
		s.due.Add(o.Last+s.gap, number)
		s.Revisions.Found(timeline.Item{At: o.Last + s.gap, Number: number})
		if key[0] == older {
			s.insert([]byte(textOf(key)), span{o.Start, idOf(key), o.Last})
		}
	}
	if s.closed == nil {
		return
	}
	for number, _, end := s.closed.From(0); end != nil; number, _, end = s.closed.From(number + 1) {
		s.forget.Add(s.forgetting(*end), number)
	}
}

// Begin returns the accumulator for a value; nil if it comes too late.
func (s *sessions) Begin(at int64, v operator.Ref) operator.Ref {
	if !s.ready {
		s.Find()
	}
	s.buf = s.Keyer.Append(append(s.buf[:0], newest), v)
	if at < s.Now && s.isLate(at, v) {
		return s.Reject(v)
	}
	number := s.open.NextNumber()
	o := s.at(s.buf)
	s.held = s.buf
	switch {
	case s.open.NextNumber() != number:
		o.Start, o.Last = at, at
		s.due.Add(at+s.gap, number)
	case at >= o.Last+s.gap:
		before := *o
		s.States.Set(s.moved, o.value())
		s.States.Set(s.add(before).value(), s.moved)
		if s.Revisions != nil {
			s.Revisions.Move(s.open.Number(s.buf), timeline.Item{At: before.Last + s.gap, Number: s.open.Number(s.held)})
		}
		o, s.held = s.at(s.buf), s.buf
		*o = session{at, at}
		s.States.Set(o.value(), s.None)
	case at > o.Last:
		o.Last = at
	case at < o.Start:
		o = s.merge(o.Start, at)
	}
	return o.value()
}

// isLate reports whether a value behind event time may belong to a closed session of its key. To begin or extend a
// session with it could make the two overlap.
func (s *sessions) isLate(at int64, v operator.Ref) bool {
	if s.Host.Rules().ReportsAllLateValues() {
		forgotten := s.closed == nil || at+s.gap <= s.Now
		return (forgotten || s.missed(at)) && !s.covers(at)
	}
	if at+s.gap <= s.Now && !s.continues(at) {
		return true
	}
	if s.closed != nil && s.missed(at) {
		s.Missed(v)
	}
	return false
}

// missed reports whether the last key has a closed session that ends after a time.
func (s *sessions) missed(at int64) bool {
	end, ok := s.closed.Peek(s.buf[1:])
	return ok && at < end
}

// at returns the session of a text, and makes one if there is none.
func (s *sessions) at(text []byte) *session { return operator.As[session](s.open.At(text)) }

// from returns the first session whose number is n or more, for reading; nil if there is none.
func (s *sessions) from(n uint64) (number uint64, key string, o *session) {
	number, key, p := s.open.From(n)
	return number, key, operator.As[session](p)
}

// numbered returns the session of a number, for reading; nil if it is gone.
func (s *sessions) numbered(n uint64) (key string, o *session) {
	key, p := s.open.ByNumber(n)
	return key, operator.As[session](p)
}

// More has a revision tell that the session of the last value has changed.
func (s *sessions) More(operator.Ref) operator.Ref {
	number := s.open.Number(s.held)
	o := s.at(s.held)
	s.Revisions.Revise(timeline.Item{At: o.Last + s.gap, Number: number}, s.buf[1:], o.Start, o.value())
	return nil
}

// Revised returns what a revision is made of.
func (s *sessions) Revised(d timeline.Item) (key string, start, end int64, acc operator.Ref) {
	key, o := s.numbered(d.Number)
	if o == nil {
		return "", 0, 0, nil
	}
	return textOf(key), o.Start, o.Last + s.gap, o.value()
}

// Advance closes the sessions that end by then.
func (s *sessions) Advance(now int64) {
	s.Find()
	if now <= s.Now {
		return
	}
	s.Set(now)
	for d, ok := s.due.First(); ok && d.At <= now; d, ok = s.due.First() {
		key, o := s.numbered(d.Number)
		if o == nil { // it was joined to another one
			s.due.Delete(d)
			continue
		}
		if end := o.Last + s.gap; end > d.At { // it has continued
			s.due.Postpone(d, end)
			continue
		}
		s.due.Delete(d)
		text := textOf(key)
		if key[0] == older {
			s.other = append(s.other[:0], text...)
			s.remove(s.other, span{start: o.Start, id: idOf(key)})
		}
		start, end := o.Start, o.Last+s.gap
		s.States.Set(s.Acc, o.value())
		s.open.Delete(key) // before Result, which may change what a snapshot has still to encode
		s.Revisions.Closed(d.Number)
		if s.closed != nil {
			s.closed.Delete(text) // for a new number
			s.forget.Add(s.forgetting(end), s.closed.NextNumber())
			s.closed.Put(text, end)
		}
		s.Put(text, start, end)
	}
	for d, ok := s.forget.First(); ok && d.At <= now; d, ok = s.forget.First() {
		s.forget.Delete(d)
		if key, end := s.closed.ByNumber(d.Number); end != nil {
			if s.other = append(append(s.other[:0], newest), key...); s.open.Find(s.other) == nil {
				s.closed.Delete(key)
			}
		}
	}
}

// forgetting returns when the end of a closed session may be forgotten. No value is later than timeline.Max.
func (s *sessions) forgetting(end int64) int64 { return min(end, timeline.Max) + s.gap }

// Count returns how many sessions are open.
func (s *sessions) Count() int { return s.open.Len() }

// End returns when the last open session ends that begins by the time limit, if no value continues it.
func (s *sessions) End(limit int64) int64 {
	end := timeline.Min
	for number, _, o := s.from(0); o != nil; number, _, o = s.from(number + 1) {
		if o.Start <= limit {
			end = max(end, o.Last+s.gap)
		}
	}
	return end
}
