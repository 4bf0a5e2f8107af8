package stream

import (
	"encoding/binary"
	"unsafe"

	"github.com/askback/askback/state"
)

// A hold keeps values until event time reaches them, and releases them in the order of their times. Values of the same
// time leave by their ranks, and then as they came.
//
// The values are keyed state: the key of one is its time and the number of its arrival. The heap is made of these keys,
// so a restored task releases the same values in the same order.
type hold struct {
	typ    *valueType
	detach func(unsafe.Pointer) // nil: the type holds no views
	values *untyped
	out    unsafe.Pointer // the value that was released last
	due    calendar       // its numbers have the rank above rankShift, and the arrival below it
	ready  bool           // the values of a restored task are in the calendar
	key    [16]byte
}

// rankShift leaves room for 4,096 ranks, and for ten million values a second during 14 years.
const rankShift = 52

// openHold opens a hold by a name that is unique within the step.
func openHold(ctx state.Opener, name string, t *valueType) (*hold, error) {
	values, err := openUntyped(ctx, name, asSent(t.Type))
	if err != nil {
		return nil, err
	}
	return &hold{typ: t, detach: t.detach(), values: values, out: t.make()}, nil
}

// put keeps a copy of a value. It leaves after those of the same time and a lower rank, whenever these come.
func (h *hold) put(rank int, at int64, v unsafe.Pointer) {
	h.find()
	d := due{at, uint64(min(rank, 1<<(64-rankShift)-1))<<rankShift | h.values.NextNumber()}
	kept := h.values.at(h.text(d))
	if h.typ.set(kept, v); h.detach != nil {
		h.detach(kept)
	}
	h.due.add(d)
}

// next returns the time of the value that take would release, and whether there is one.
func (h *hold) next() (at int64, ok bool) {
	if h.find(); len(h.due) == 0 {
		return 0, false
	}
	return h.due[0].at, true
}

// has reports whether a value of that time, or an earlier one, is held.
func (h *hold) has(until int64) bool {
	at, ok := h.next()
	return ok && at <= until
}

// take releases the earliest value; there must be one. The caller may change the value. Its address is valid until the
// next call of take.
func (h *hold) take() (at int64, v unsafe.Pointer) {
	h.find()
	d := h.due[0]
	h.due.remove()
	key := h.text(d)
	h.typ.set(h.out, h.values.peek(key))
	h.values.Delete(unsafe.String(&key[0], len(key)))
	return d.at, h.out
}

// peek returns the value that take would release, for reading; there must be one.
func (h *hold) peek() unsafe.Pointer {
	h.find()
	return h.values.peek(h.text(h.due[0]))
}

// last returns the latest time of a value that is not after limit; minTime if there is none. It looks at all values.
func (h *hold) last(limit int64) int64 {
	h.find()
	last := minTime
	for _, d := range h.due {
		if d.at <= limit {
			last = max(last, d.at)
		}
	}
	return last
}

// text returns the key of a value. It is valid until the next call.
func (h *hold) text(d due) []byte {
	binary.BigEndian.PutUint64(h.key[:], uint64(d.at))
	binary.BigEndian.PutUint64(h.key[8:], d.number)
	return h.key[:]
}

// find puts the values of a restored task into the calendar.
func (h *hold) find() {
	if h.ready {
		return
	}
	h.ready = true
	for number, key, v := h.values.from(0); v != nil; number, key, v = h.values.from(number + 1) {
		copy(h.key[:], key)
		h.due.add(due{int64(binary.BigEndian.Uint64(h.key[:])), binary.BigEndian.Uint64(h.key[8:])})
	}
}
