package changelog

import (
	"cmp"
	"slices"

	"github.com/askback/askback/internal/stored"
)

// DefaultFileSize is that of Options.
const DefaultFileSize = 4 << 20

// Options describe a Log.
type Options struct {
	// Incarnation and Writer go into the IDs of its files. A log that only restores needs neither.
	Incarnation uint32
	Writer      uint64
	// FileSize is the length in bytes at which a run is complete. A snapshot has a tail of a
	// sixteenth of that at most.
	FileSize int
}

// A Log is the changelog of one incarnation. It belongs to the goroutine of its store, and does not
// block but in Restore. Its owner drives it:
//
//	full = l.Freeze(full)
//	for !l.Ready() {               // between frames
//		l.Work(4096, false)
//		if up, ok := l.Next(); ok {
//			store(up)              // in the background, one at a time, then
//			l.Stored()
//		}
//	}
//	keyed := l.Take()
//
// Work and Next are called between snapshots too. Freeze means that the last snapshot is stored; if
// it is not, or files may be lost, call Reset first.
type Log struct {
	opt     Options
	backend Backend
	out     outbox
	files   uint64 // how many IDs it has made

	recording bool     // now, with the changes that the backend has, is the state
	now       Manifest // with the pieces after the last snapshot
	cut       cut
	snapshot  *snapshot
	rebase    *rebase
	keeping   *keeping
}

// A cut is how much of the manifest the last snapshot had.
type cut struct {
	head       mark
	runs, tail int
}

// A snapshot is one that is frozen and not taken.
type snapshot struct {
	full    bool
	rebased bool   // it lists the base that is being written, and so waits for that
	keyed   []byte // nil until it is encoded
	waits   uint64 // for the files up to this number

	manifest Manifest // once it is encoded
	encoded  bool
}

// New returns an empty log. Attach must follow.
func New(opt Options) *Log {
	opt.FileSize = cmp.Or(opt.FileSize, DefaultFileSize)
	return &Log{opt: opt}
}

// Attach gives the log its backend.
func (l *Log) Attach(b Backend) { l.backend = b }

// SpillTo names a directory for runs that wait to be stored, beyond the first few. A backend that
// appends outside of Encode needs one.
func (l *Log) SpillTo(dir string) { l.out.dir = dir }

// FileSize returns that of the options, and PieceSize a good size for pieces.
func (l *Log) FileSize() int  { return l.opt.FileSize }
func (l *Log) PieceSize() int { return min(56<<10, l.opt.FileSize/4) }

// Recording reports whether Append keeps pieces. If not, the next Freeze is anew.
func (l *Log) Recording() bool { return l.recording }

// Size is Manifest.Size, with what is not stored yet.
func (l *Log) Size() (base, pieces int64) { return l.now.Size() }

// Err returns the error after which neither the log nor its state may be used.
func (l *Log) Err() error {
	if l.out.err != nil {
		return l.out.err
	}
	return l.backend.Err()
}

// Append adds a piece, which is given in parts. It keeps none of them. Its error shows in Err.
func (l *Log) Append(parts ...[]byte) {
	if !l.recording {
		return
	}
	m, size := &l.now, 0
	for _, p := range parts {
		size += len(p)
	}
	m.tail = appendNumbers(m.tail, m.head.number+1, l.opt.Writer, m.head.writer, uint64(size))
	m.head = mark{m.head.number + 1, l.opt.Writer}
	for _, p := range parts {
		m.tail = append(m.tail, p...)
	}
	if len(m.tail) >= l.opt.FileSize {
		l.pack()
	}
}

// pack makes a run of the tail.
func (l *Log) pack() {
	m := &l.now
	up, first := InBuffer(m.tail), (&stored.Reader{B: m.tail}).Uvarint()
	up.ID = l.newID()
	m.runs = append(m.runs, run{up.File, first, m.head.number})
	l.out.addRun(up)
	m.tail = l.Buffer()
}

// Buffer returns an empty one with room for a file.
func (l *Log) Buffer() (b []byte) {
	if n := len(l.out.spare); n > 0 {
		b, l.out.spare = l.out.spare[n-1], l.out.spare[:n-1]
	}
	return slices.Grow(b, l.opt.FileSize+2*l.PieceSize())
}

func (l *Log) nextID() ID { return ID{l.opt.Incarnation, l.opt.Writer, l.files + 1} }

func (l *Log) newID() ID {
	id := l.nextID()
	l.files++
	return id
}

// Freeze begins a snapshot, and reports whether it is full: as asked, or since it must be.
func (l *Log) Freeze(full bool) bool {
	anew := !l.recording
	if anew {
		start := mark{l.now.head.number + 1, l.opt.Writer}
		l.now, l.recording = Manifest{from: start, head: start}, true
	}
	// Only a snapshot that is frozen after the end of a base has all changes that the base has.
	s := &snapshot{rebased: l.rebase != nil && l.rebase.stored(&l.out)}
	if k := l.keeping; k != nil {
		k.covered = k.complete
	}
	if base := l.backend.Freeze(anew); base != nil {
		l.beginBase(base, l.now.from)
		s.rebased = true
	}
	s.full, l.snapshot = full || anew || s.rebased, s
	return s.full
}

// Work goes on with the snapshot by about so many entries, or else with a base or a checkpoint. It reports whether
// there was something to do; if not, there is nothing before the next Freeze or Stored, or before
// the backend wakes the task. With resting, it does only what a snapshot waits for.
func (l *Log) Work(budget int, resting bool) (worked bool, err error) {
	s := l.snapshot
	switch {
	case s != nil && !s.encoded && l.out.runs < mostRuns:
		worked, err = true, l.encode(budget)
	case l.rebase != nil && (!resting || s != nil && s.rebased):
		worked, err = l.stepBase(budget)
	}
	if !worked && err == nil && !resting {
		worked, err = l.stepCheckpoint(budget)
	}
	if s != nil && s.encoded && s.keyed == nil && err == nil && (!s.rebased || l.rebase.stored(&l.out)) {
		l.finish(s)
		worked = true
	}
	return worked, cmp.Or(err, l.Err())
}

func (l *Log) encode(budget int) error {
	done, err := l.backend.Encode(budget)
	if done && err == nil {
		l.Cut()
	}
	return err
}

// Cut ends the pieces of the snapshot under way, if it has not ended. A backend that must append
// later changes completes Encode by itself, and calls Cut before it does.
func (l *Log) Cut() {
	s := l.snapshot
	if s == nil || s.encoded {
		return
	}
	if len(l.now.tail) > l.opt.FileSize/16 {
		l.pack()
	}
	m := l.now
	if m.next = l.nextID(); l.rebase != nil && !s.rebased {
		m.next = l.rebase.first
	}
	if n := len(m.runs); n > 0 && m.runs[n-1].ID.Writer == l.opt.Writer {
		s.waits = m.runs[n-1].ID.Number
	}
	if !s.full {
		if m.base, m.from, m.runs = nil, l.cut.head, m.runs[l.cut.runs:]; len(m.runs) == 0 {
			m.tail = m.tail[l.cut.tail:]
		}
	}
	m.tail = slices.Clone(m.tail)
	s.manifest, s.encoded = m, true
	l.noteCut()
}

func (l *Log) noteCut() { l.cut = cut{l.now.head, len(l.now.runs), len(l.now.tail)} }

// finish encodes the manifest of a snapshot, and asks the backend for the next base.
func (l *Log) finish(s *snapshot) {
	if l.keepCheckpoint(&s.manifest); s.rebased {
		l.switchBase(&s.manifest)
	}
	s.keyed, s.rebased = s.manifest.encode(s.full), false
	if l.rebase == nil {
		from := l.now.head
		if base := l.backend.Rebase(l.now.Size()); base != nil {
			l.beginBase(base, from)
		}
	}
	l.beginCheckpoint()
}

// Ready reports whether the snapshot is encoded, and all its files are stored.
func (l *Log) Ready() bool {
	s := l.snapshot
	return s != nil && s.keyed != nil && !l.out.has(s.waits)
}

// Take returns the keyed part of the snapshot that is ready.
func (l *Log) Take() []byte {
	keyed := l.snapshot.keyed
	l.snapshot = nil
	return keyed
}

// Next returns the next file to store, unless one is on its way.
func (l *Log) Next() (Upload, bool) { return l.out.next() }

// Stored reports that the file of Next is stored, and returns its size.
func (l *Log) Stored() int64 { return l.out.stored() }

// Reset gives up the snapshot under way, the file on its way, and all that is stored.
func (l *Log) Reset() {
	if l.rebase != nil {
		l.rebase.base.Close(false)
	}
	if l.keeping != nil {
		l.keeping.Close(false)
	}
	l.out.clear()
	l.now, l.recording, l.snapshot, l.rebase, l.keeping = Manifest{head: l.now.head}, false, nil, nil, nil
}

// Close closes the log and its backend.
func (l *Log) Close() {
	l.Reset()
	l.backend.Close()
}
