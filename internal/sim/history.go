package sim

import (
	"encoding/binary"

	"github.com/askback/askback/internal/recovery"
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
	value uint64 // tick, now, rand, luck; watermark: its time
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
	b = binary.AppendUvarint(b, uint64(len(h)))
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
