package order

import (
	"encoding/binary"

	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/operator/timeline"
	"github.com/askback/askback/state"
)

// A Hold keeps values until event time reaches them, and releases them in the order of their times. Values of the same
// time leave by their ranks, and then as they came.
//
// The values are keyed state: the key of one is its time and the number of its arrival. The queue is made of these keys,
// so a restored task releases the same values in the same order.
type Hold struct {
	typ    *operator.Type
	detach func(operator.Ref) // nil: the type holds no views
	values *operator.Map
	out    operator.Ref    // the value that was released last
	due    *timeline.Queue // its numbers have the rank above rankShift, and the arrival below it
	ready  bool            // the values of a restored task are in the queue
	key    [16]byte
}

// rankShift leaves room for 4,096 ranks, and for ten million values a second during 14 years.
const rankShift = 52

// OpenHold opens a hold by a name that is unique within the step.
func OpenHold(x operator.Host, ctx state.Opener, name string, t *operator.Type) (*Hold, error) {
	values, err := operator.OpenMap(ctx, name, operator.AsSent(t.Type))
	if err != nil {
		return nil, err
	}
	return &Hold{typ: t, detach: t.Detach(), values: values, out: t.Make(), due: x.Index().Queue(name + ".values")}, nil
}

// Put keeps a copy of a value. It leaves after those of the same time and a lower rank, whenever these come.
func (h *Hold) Put(rank int, at int64, v operator.Ref) { h.put(rank, at, v) }

func (h *Hold) put(rank int, at int64, v operator.Ref) timeline.Item {
	h.find()
	d := timeline.Item{At: at, Number: uint64(min(rank, 1<<(64-rankShift)-1))<<rankShift | h.values.NextNumber()}
	kept := h.values.At(h.text(d))
	if h.typ.Set(kept, v); h.detach != nil {
		h.detach(kept)
	}
	h.due.Put(d)
	return d
}

// Next returns the time of the value that Take would release, and whether there is one.
func (h *Hold) Next() (at int64, ok bool) {
	h.find()
	d, ok := h.due.First()
	return d.At, ok
}

// Len returns how many values are held.
func (h *Hold) Len() int { return h.values.Len() }

// Has reports whether a value of that time, or an earlier one, is held.
func (h *Hold) Has(until int64) bool {
	at, ok := h.Next()
	return ok && at <= until
}

// Take releases the earliest value; there must be one. The caller may change the value. Its address is valid until the
// next call of Take.
func (h *Hold) Take() (at int64, v operator.Ref) {
	h.find()
	d, _ := h.due.First()
	h.due.Delete(d)
	key := h.text(d)
	h.typ.Set(h.out, h.values.Find(key))
	h.values.Delete(operator.View(key))
	return d.At, h.out
}

// Peek returns the value that Take would release, for reading; there must be one.
func (h *Hold) Peek() operator.Ref {
	h.find()
	d, _ := h.due.First()
	return h.values.Find(h.text(d))
}

// Last returns the latest time of a value that is not after limit; timeline.Min if there is none.
func (h *Hold) Last(limit int64) int64 {
	h.find()
	if d, ok := h.due.UpTo(limit); ok {
		return d.At
	}
	return timeline.Min
}

// text returns the key of a value. It is valid until the next call.
func (h *Hold) text(d timeline.Item) []byte {
	binary.BigEndian.PutUint64(h.key[:], uint64(d.At))
	binary.BigEndian.PutUint64(h.key[8:], d.Number)
	return h.key[:]
}

// find puts the values of a restored task into the queue, unless it has them.
func (h *Hold) find() {
	if h.ready {
		return
	}
	if h.ready = true; h.due.Load() {
		return
	}
	for number, key, v := h.values.From(0); v != nil; number, key, v = h.values.From(number + 1) {
		h.due.Put(dueOf(key))
	}
}

func dueOf(key string) timeline.Item {
	return timeline.Item{At: int64(binary.BigEndian.Uint64([]byte(key[:8]))), Number: binary.BigEndian.Uint64([]byte(key[8:]))}
}

// Table exports the values, in the order of their arrival, each with its serial, its time and its rank. Key is nil unless
// they come by key. A value never changes, so none is imported twice.
func (h *Hold) Table(x operator.Host, name string, key *operator.Keying) operator.Table {
	t := operator.Table{Name: name, Scope: operator.OfTask, Type: operator.AsSent(h.typ.Type), Notes: 3, Identity: 1, Rows: h.values.Rows()}
	text := func(operator.Ref) []byte { return nil }
	if key != nil {
		t.Scope, text = operator.OfKey, key.Keyer().Text
	}
	t.Split = func(r operator.Row, notes []int64) ([]byte, operator.Ref) {
		d := dueOf(r.Text)
		notes[0], notes[1], notes[2] = x.Serial(r), d.At, int64(d.Number>>rankShift)
		return text(operator.Ref(r.Value)), operator.Ref(r.Value)
	}
	imported := x.Index().Queue(name + ".imported") // serial, number and time
	t.Import = func(_ []byte, v operator.Ref, notes []int64) {
		d := h.put(int(notes[2]), notes[1], v)
		imported.Put(timeline.Item{At: notes[0], Number: d.Number, Value: uint64(d.At)})
	}
	t.Remove = func(_ []byte, notes []int64) {
		if it, ok := imported.Find(notes[0]); ok {
			d := timeline.Item{At: int64(it.Value), Number: it.Number}
			imported.Delete(it)
			h.values.Delete(operator.View(h.text(d)))
			h.due.Delete(d)
		}
	}
	t.Done = imported.Clear
	return t
}
