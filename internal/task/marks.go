package task

import (
	"encoding/binary"
	"fmt"

	"github.com/askback/askback/internal/status"
)

// marks counts the items of a task's channels that are no tuples: watermarks, ends of inputs, roots
// of tuple trees. Each output channel counts its own.
type marks struct {
	before status.Marks // at the snapshot that this incarnation began with
	in     uint64       // of this incarnation, in consumed frames
	frame  uint64       // in the frame that is being consumed
}

// coreWithMarks is the first version of the core's part of a snapshot that has the counts of marks, behind its version.
const coreWithMarks = 7

// appendMarks appends the counts of marks to the version of a snapshot. All frames are sealed.
func (l *loop) appendMarks(version []byte) []byte {
	m, all := l.measureMarks(), byte(0)
	if m.AllMarks {
		all = 1
	}
	return append(binary.AppendUvarint(binary.AppendUvarint(version, m.ConsumedMarks), m.EmittedMarks), all)
}

// cutMarks splits the version and the counts of marks off the core's part of a snapshot.
func cutMarks(own []byte) (m status.Marks, rest []byte, err error) {
	if rest = own[1:]; own[0] < coreWithMarks {
		return m, rest, nil
	}
	for _, n := range []*uint64{&m.ConsumedMarks, &m.EmittedMarks} {
		v, width := binary.Uvarint(rest)
		if width <= 0 || width == len(rest) {
			return m, nil, fmt.Errorf("%w: its counts are cut short", ErrSnapshot)
		}
		*n, rest = v, rest[width:]
	}
	m.AllMarks = rest[0] == 1
	return m, rest[1:], nil
}

// resumeMarks goes on from the counts in the core's part of the snapshot that was decoded; nil: there is none.
func (l *loop) resumeMarks(own []byte) {
	m := status.Marks{AllMarks: true}
	if len(own) > 0 {
		m, _, _ = cutMarks(own)
	}
	// Other strategies skip what the last incarnation has passed, with the marks in it.
	m.AllMarks = m.AllMarks && (l.cfg.Plan.Strategy.ExactlyOnce || l.incarnation <= 1)
	l.marks.before = m
}

// measureMarks returns the marks among all items that the task has consumed and emitted.
func (l *loop) measureMarks() status.Marks {
	m := l.marks.before
	m.ConsumedMarks += l.marks.in
	m.EmittedMarks += l.outputs.sealedMarks
	return m
}

// putMark appends a mark to the open frame of every channel.
func (o *outputs) putMark(mark []byte) {
	for i := range o.channels {
		o.put(&o.channels[i], mark)
		o.channels[i].marks++
	}
}

// countSealed sets how many marks the sealed frames of a channel have.
func (o *outputs) countSealed(ch *outputChannel, marks uint64) {
	o.sealedMarks += marks - ch.marksSealed
	ch.marksSealed = marks
}
