package jetstream

import (
	"encoding/binary"

	"github.com/askback/askback/internal/connector/source/reading"
	"github.com/askback/askback/internal/stored"
)

// A place is where a record begins: in a message, and with Lines at an offset in its data.
type place struct {
	seq    uint64
	offset int
}

func (p place) before(other place) bool {
	return p.seq < other.seq || p.seq == other.seq && p.offset < other.offset
}

// A verdictLog records why records became dead letters, so that a replay emits the same letters however the errors
// are worded then. Each read in the task log is the place of a record, and its reading.Blame.Verdicts.
type verdictLog struct {
	task  reading.Task
	blame *reading.Blame

	// The next read of an earlier incarnation.
	pending  bool
	at       place
	verdicts []byte

	unrecorded []string // new reads that wait for the end of a trial, in which nothing can be recorded
}

// openVerdicts returns the log of a task; nil if no policy applies to its records.
func openVerdicts(task reading.Task, blame *reading.Blame) *verdictLog {
	if !blame.NeedsRaw {
		return nil
	}
	l := &verdictLog{task: task, blame: blame}
	l.load()
	return l
}

// load fetches the next recorded read, and reports whether the task may record a new one.
func (l *verdictLog) load() (free bool) {
	read, free := l.task.RecordedVerdicts()
	r := stored.Reader{B: []byte(read)}
	l.pending = read != ""
	l.at = place{r.Uvarint(), int(r.Uvarint())}
	l.verdicts = r.B
	return free
}

// passTo drops the recorded reads of all records before a place. The stream may have lost some of them.
func (l *verdictLog) passTo(at place) {
	for l.pending && l.at.before(at) {
		l.task.Repeated()
		l.load()
	}
}

// begin precedes the decoding of a record.
func (l *verdictLog) begin(at place) {
	l.passTo(at)
	if l.pending && l.at == at {
		l.blame.Begin(l.verdicts)
	} else {
		l.blame.Begin(nil)
	}
}

// end follows when the record has been emitted or rejected.
func (l *verdictLog) end(at place) {
	if l.pending {
		l.passTo(place{at.seq, at.offset + 1})
		return
	}
	if len(l.blame.Verdicts) > 0 {
		read := binary.AppendUvarint(nil, at.seq)
		read = binary.AppendUvarint(read, uint64(at.offset))
		l.unrecorded = append(l.unrecorded, string(append(read, l.blame.Verdicts...)))
		l.record()
	}
}

// record passes the new reads to the task, if that takes any now.
func (l *verdictLog) record() {
	if len(l.unrecorded) == 0 || !l.load() {
		return
	}
	for _, read := range l.unrecorded {
		l.task.Record(read)
	}
	l.unrecorded = l.unrecorded[:0]
}
