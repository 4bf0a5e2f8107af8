package sim

import (
	"encoding/binary"
	"slices"

	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/state"
)

// A history is all that an operator has met, in order. It is part of the operator's state, so it is restored with
// it, and the oracle folds it again: state and output must follow from it, and on each channel it must hold every
// tuple once.
type history []moment

// A moment is one thing that an operator has met.
type moment struct {
	kind  momentKind
	port  int    // input: index among the task's channels
	seq   uint64 // tuple: its number on the channel
	value uint64 // tick, now, rand, luck; watermark: its time; tuple: see streamMark
	data  []byte // tuple: its bytes
}

type momentKind byte

const (
	tupleMoment     momentKind = iota + 1
	tickMoment                 // Tick was called; value: Unix ns
	finishMoment               // Finish was called
	nowMoment                  // ctx.Now returned value; within the moment before it
	randMoment                 // ctx.Rand returned value
	luckMoment                 // an unrecorded source of chance returned value
	watermarkMoment            // HandleWatermark was called; value: Unix ns
	idleMoment                 // HandleIdle was called
	editMoment                 // the program that processed the tuple before it; value: its edit
)

func (m moment) append(b []byte) []byte {
	b = append(b, byte(m.kind))
	b = binary.AppendUvarint(b, uint64(m.port))
	b = binary.AppendUvarint(b, m.seq)
	b = binary.AppendUvarint(b, m.value)
	return appendPart(b, m.data)
}

func readMoment(d *recovery.Decoder) moment {
	m := moment{kind: momentKind(d.Byte()), port: int(d.Uvarint()), seq: d.Uvarint(), value: d.Uvarint()}
	m.data = append([]byte(nil), d.Bytes(d.Uvarint())...)
	return m
}

func (h history) append(b []byte) []byte {
	b = binary.AppendUvarint(slices.Grow(b, 56*len(h)), uint64(len(h)))
	for _, m := range h {
		b = m.append(b)
	}
	return b
}

func readHistory(d *recovery.Decoder) (h history) {
	for n := d.Uvarint(); n > 0 && !d.Bad; n-- {
		h = append(h, readMoment(d))
	}
	return h
}

// A journal keeps the history of an operator: in its keyed state, or else for its own snapshots.
type journal struct {
	past  history
	keyed *state.Map[uint64, string] // in place of past
}

// A journaling operator has one.
type journaling interface {
	history() history
	moments() int
}

// meet appends to the history.
func (j *journal) meet(m moment) {
	if j.keyed == nil {
		j.past = append(j.past, m)
	} else {
		j.keyed.Put(uint64(j.keyed.Len()), string(m.append(nil)))
	}
}

// moments returns the length of the history, without decoding it.
func (j *journal) moments() int {
	if j.keyed == nil {
		return len(j.past)
	}
	return j.keyed.Len()
}

// history returns all that the operator has met. A keyed one must have kept its keys and their order.
func (j *journal) history() history {
	if j.keyed == nil {
		return j.past
	}
	h := make(history, 0, j.keyed.Len())
	for _, text := range j.keyed.All() {
		var m moment // of no kind, which the oracle refuses
		if byKey, _ := j.keyed.Get(uint64(len(h))); byKey == text {
			m = readMoment(recovery.Decode([]byte(text)))
		}
		h = append(h, m)
	}
	return h
}
