package jetstream

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"

	"github.com/askback/askback/internal/connector/source/position"
	"github.com/askback/askback/internal/stored"
	"github.com/askback/askback/internal/stored/upgrade"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/tuple"
)

// A cursor is where in its span a task goes on.
type cursor struct {
	next   uint64 // the sequence number of the message that Next goes on with
	offset int    // where in its data, with Lines
	passed uint64 // how many of the span's holes lie before it
	// loose means that offset is in the first selected message from next on. A position of the first form may name any
	// number between the message before and that one.
	loose bool
	// earlier is what the tasks of earlier plans have emitted beyond next.
	earlier position.Passed
	// storedUnits are those of the position that was parsed; see reading.Units.
	storedUnits []byte
}

// Flags of a position.
const (
	flagCounted = 1 << iota
	flagLoose
	flagEarlier
	flagUnits
)

// Position appends: version, the identity of source and stream, parallelism, the span, where Next goes on.
func (t *task) Position(dst []byte) []byte {
	var flags uint64
	if t.span.counted {
		flags |= flagCounted
	}
	if t.loose {
		flags |= flagLoose
	}
	if t.earlier = t.earlier.From(t.next); len(t.earlier) > 0 {
		flags |= flagEarlier
	}
	units := t.units.Stored()
	if len(units) > 0 {
		flags |= flagUnits
	}
	numbers := []uint64{
		uint64(t.parallel), t.span.start, t.span.end, t.next, uint64(t.offset),
		flags, uint64(t.span.since), t.span.witness.seq, uint64(t.span.witness.time), t.span.base, t.span.holes, t.passed,
	}
	dst = append(dst, stored.JetStreamPosition)
	dst = binary.BigEndian.AppendUint64(dst, t.print())
	dst = binary.BigEndian.AppendUint64(dst, uint64(t.span.created))
	for _, n := range numbers {
		dst = binary.AppendUvarint(dst, n)
	}
	if len(t.earlier) > 0 {
		dst = t.earlier.Append(dst)
	}
	if len(units) > 0 {
		dst = stored.AppendText(dst, units)
	}
	return dst
}

// print is a fingerprint of what decides which tuples follow a position.
func (t *task) print() uint64 {
	text := fmt.Appendf(nil, "%q %q %v %v %v %v", t.stream, t.subjects, t.columns, t.ends, t.bySubject, t.lines)
	return tuple.Hash(text)
}

// Release implements spout.Releaser. The reader removes the messages, when it asks the server next.
func (t *task) Release(position []byte) {
	// Before anything is read there is nothing to remove, and older servers take "before 1" for "all".
	if of, at, err := t.parse(position, t.parallel); err == nil && t.purges && t.reader != nil && at.next > of.start {
		t.reader.needed.Store(at.next)
	}
}

// Seek goes to a position. The start and the end are those of it, whatever the stream holds by now.
func (t *task) Seek(position []byte) error {
	if t.parallel == 0 {
		return errors.New("jetstream: Seek before Open")
	}
	of, at, err := t.parse(position, t.parallel)
	if err != nil {
		return err
	}
	t.span, t.cursor, t.batch = of, at, batch{}
	t.chosen = false
	t.units.Add(at.storedUnits)
	return t.Close() // a reader that went on from elsewhere
}

// parse reads a position of either form, which one of so many tasks has made.
func (t *task) parse(data []byte, tasks int) (span, cursor, error) {
	bad := func(format string, args ...any) (span, cursor, error) {
		return span{}, cursor{}, fmt.Errorf("%w: %s", spout.ErrPosition, fmt.Sprintf(format, args...))
	}
	r := position.Reader{B: data}
	first := len(data) > 0 && data[0] == upgrade.FirstPosition
	if first {
		r.B = upgrade.JetStream(data)
	}
	form, print, created := r.Byte(), r.BigEndian(8), r.BigEndian(8)
	if r.Bad || form != stored.JetStreamPosition {
		return bad("%.40x", data)
	}
	parallel := r.Uvarint() // from here on in the order of Position
	of := span{created: int64(created), start: r.Uvarint(), end: r.Uvarint()}
	at, offset, flags := cursor{next: r.Uvarint()}, r.Uvarint(), r.Uvarint()
	of.since, of.witness = int64(r.Uvarint()), stamp{r.Uvarint(), int64(r.Uvarint())}
	of.base, of.holes, at.passed = r.Uvarint(), r.Uvarint(), r.Uvarint()
	if flags&flagEarlier != 0 {
		at.earlier = position.ReadPassed(&r)
	}
	if flags&flagUnits != 0 {
		at.storedUnits = r.Text()
	}
	switch {
	case !r.Done() || of.start == 0 || at.next < of.start || of.end == math.MaxUint64 || offset > math.MaxInt32 || offset > 0 && !t.lines,
		flags > flagCounted|flagLoose|flagEarlier|flagUnits || at.passed > of.holes:
		return bad("%.80x", data)
	case print != t.print():
		return bad("the stream's name, subjects or columns, or what is read of it, were others")
	case parallel != uint64(tasks):
		return bad("it was made by one of %d tasks, and there are %d now", parallel, tasks)
	}
	of.counted = flags&flagCounted != 0
	at.offset = int(offset)
	at.loose = flags&flagLoose != 0 || first && offset > 0 && len(t.subjects) > 0
	return of, at, nil
}
