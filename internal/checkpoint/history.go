package checkpoint

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"maps"
	"slices"

	"github.com/askback/askback/internal/keyed/changelog"
	"github.com/askback/askback/msgid"
)

// History is the part of the log that a new incarnation restores.
type History struct {
	// Incarnation is the new incarnation's number.
	Incarnation msgid.Incarnation
	// Chain is the newest full snapshot that can be used and the increments on it, in order. It is empty if
	// there is none: the task starts from its beginning.
	Chain [][]byte
	// Determinants are the bodies of the determinant records, in order, without a hole. They begin at the
	// commit before the chain's last snapshot, so the first ones may be part of it: a snapshot is captured some time before its
	// commit, and only the reader can decide, by the numbers in them.
	Determinants [][]byte
	// Later are the snapshots behind Options.Until, in order, full ones and increments. No restore begins there; they tell what the task has
	// done since.
	Later [][]byte
	// Damaged counts the passed-over ones: entries that cannot be read, snapshots that do not verify, and records of a
	// fenced incarnation.
	Damaged int
	// Restarted reports that the alias has been started before.
	Restarted bool
	// Run names the run without a Chain: it is the same for all incarnations until the first of them is restored from a snapshot, and
	// no other run has it. 0 with a Chain.
	Run uint64
	// Writer is Options.ID.
	Writer uint64
	// Fetch writes a file of the task to w, and does not check its sum. It is safe for concurrent use if Options.Pause
	// is. It fails with the error of w as it is, with ErrUnknown and ErrGone, and with a DamagedError if the file is
	// missing or short. After Peek that may only mean that the history is out of date; after Open, this
	// is ErrFenced or ErrWentBack instead.
	Fetch func(ctx context.Context, f changelog.File, w io.Writer) error
}

// A scan makes a history of an alias's entries, given oldest first. It checks all of them.
type scan struct {
	alias   msgid.Alias
	seed    uint32
	opt     *Options // which snapshots a restore may begin at
	partial bool     // the entries do not begin with the oldest: increments may build on entries that were not read

	start   Pos  // of the first entry
	last    base // the last entry
	line    line
	damaged int
	refused error // why the log must not be used, whatever else it holds

	started      bool     // a record was accepted
	origin       uint64   // writer of the first one
	whole        bool     // the first one began the first incarnation: nothing was purged
	broken       bool     // the past is lost: only a full snapshot can replace it
	misplaced    bool     // the last accepted record began an incarnation on another past than this one
	count        uint64   // how many determinant records were appended before the next record
	first        uint64   // the number of determinants[0]; the first of all is 1
	determinants [][]byte // Invariant: without a hole, and first+len(determinants) == count+1
	unsure       Pos      // an entry that is missing or unreadable, and may be a determinant record; 0: later entries decided
	needed       recordID // the newest record that a restore needs
	known        recordID // a record to look for; see holds
	found        bool     // it was found, the past was not lost since, and no other writer has added to it

	upload upload   // the snapshot whose commit may follow
	snaps  []snap   // usable ones from the newest full one on, oldest first
	later  [][]byte // see History.Later
	fulls  []full   // full ones that can be used, oldest first

	files    bool                  // the task has some
	manifest bool                  // the last snapshot had one
	listed   map[changelog.ID]bool // by any snapshot; nil: not asked for, or unknown
}

// A base is the entry on which the next one is appended.
type base struct {
	pos Pos
	id  recordID // zero if it cannot be read
}

// A snap is a snapshot that can be used.
type snap struct {
	link
	commit
	count uint64 // how many determinant records came before its commit
	keep  Pos
	data  []byte
}

// A full is a full snapshot; once it is safe, all entries before keep may be purged.
type full struct {
	commit, keep Pos
	safe         bool   // no power cut can remove it any more
	number       uint64 // among the snapshots of this writer; 0: it is an earlier one's
	needs        changelog.Needs
	short        bool // determinant records that it needs are gone: a step of a purge has ended before it
}

type upload struct {
	id    recordID // number: of the upload
	first Pos
	data  [][]byte
}

// A line is the succession of incarnations: it accepts a record unless a higher incarnation has begun before it. A record
// that it does not accept was appended by a paused writer to a log that had gone back to the very position it remembered;
// all readers must agree that it does not count.
type line struct {
	incarnation msgid.Incarnation
	id          recordID
}

func (l *line) accept(r record) bool {
	switch {
	case r.incarnation < l.incarnation:
		return false
	case r.incarnation > l.incarnation:
	case r.id.writer != l.id.writer && r.kind != kindBegin && r.kind != kindRebegin:
		return false
	case r.id.writer == l.id.writer && r.id.number <= l.id.number:
		return false // it was lost, its writer began again without it, and then it came late
	}
	l.incarnation, l.id = r.incarnation, r.id
	return true
}

func newScan(alias msgid.Alias, opt *Options, partial bool) *scan {
	return &scan{alias: alias, seed: seedOf(alias), opt: opt, partial: partial, first: 1}
}

// read adds the entries from one position to another.
func (s *scan) read(ctx context.Context, log Log, from, to Pos) error {
	return log.Read(ctx, s.alias, from, to, func(e Entry) error {
		s.add(e)
		return nil
	})
}

// add adds the next entry.
func (s *scan) add(e Entry) {
	r, err := parseRecord(s.seed, e.Data)
	previous := s.last
	s.start, s.last = cmp.Or(s.start, e.Pos), base{e.Pos, r.id}
	if err == errNewer {
		s.refused = err
		return
	}
	if err == errHead {
		s.damaged++
		s.unsure = e.Pos
		return
	}
	if _, ok := r.fences(); ok {
		return
	}
	before := s.line
	if !s.line.accept(r) {
		s.damaged++
		return
	}
	s.follow(r, before)
	s.misplaced = r.misplacedAfter(previous)
	s.unsure = r.leavesOpen(previous, s.unsure)
	if err == errBody {
		s.damaged++
		if r.kind == kindDeterminants { // no later record may be used as if it were there
			s.count++
			s.lose(s.count)
		}
		return
	}
	switch {
	case r.id == s.known:
		s.found = true
	case r.id.writer != s.opt.ID && (r.kind == kindDeterminants || r.kind == kindCommit):
		s.found = false // an incarnation that was only paused went on where the log went back to
	}
	switch r.kind {
	case kindDeterminants:
		s.check(s.opt.CheckDeterminants, r.body)
		s.count++
		s.determinants = append(s.determinants, r.body)
		s.needed = r.id
	case kindChunk:
		s.onChunk(e.Pos, r)
	case kindCommit:
		s.onCommit(e.Pos, r)
	case kindFile:
		s.files = true
	}
}

func (s *scan) check(f func([]byte) error, data []byte) {
	if f != nil && s.refused == nil {
		s.refused = f(data)
	}
}

// follow checks that r continues the records before it.
func (s *scan) follow(r record, before line) {
	// A higher incarnation without its begin record may not have built on these entries: if its past was lost, this record
	// came late. Another writer of the same incarnation may have begun before. And a record that follows only unreadable
	// entries may be of any writer.
	higher, other := r.incarnation > before.incarnation, r.id.writer != before.id.writer
	stranger := s.started && !higher && other || (s.started || s.unsure != 0) && higher && r.kind != kindBegin
	if s.misplaced && r.kind != kindBegin {
		stranger = true
	}
	if higher || other {
		s.upload = upload{}
	}
	switch {
	case r.kind == kindRebegin, stranger, s.started && r.count < s.count:
		s.snaps, s.fulls, s.upload, s.broken, s.found = nil, nil, upload{}, true, false
		s.lose(r.count)
	case r.count != s.count, s.broken && (higher || other): // no writer begins on a broken past: it has read another one
		s.lose(r.count)
	}
	if !s.started {
		s.origin, s.whole = r.id.writer, r.kind == kindBegin && r.incarnation == 1
	}
	s.started = true
}

// lose gives up the determinant records up to number count: they, or some of them, are missing.
func (s *scan) lose(count uint64) {
	s.count, s.first, s.determinants = count, count+1, nil
}

func (s *scan) onChunk(pos Pos, r record) {
	c, ok := parseChunk(r.body)
	if !ok {
		s.damaged++
		return
	}
	id := recordID{r.id.writer, c.upload}
	if s.upload.id != id {
		s.upload = upload{id: id, first: pos}
	}
	// A lower index was repeated, because the answer to its append was lost; after a missing one, the commit record's
	// count will not agree.
	if c.index == uint32(len(s.upload.data)) {
		s.upload.data = append(s.upload.data, c.data)
	}
}

func (s *scan) onCommit(pos Pos, r record) {
	c, ok := parseCommit(r.body)
	if !ok {
		s.damaged++
		return
	}
	u := s.upload
	if id := (recordID{r.id.writer, c.upload}); u.id != id {
		u = upload{id: id, first: pos}
	}
	s.upload = upload{}
	data, ok := u.join(c)
	if !ok {
		if c.first >= s.start { // else a step of a purge has ended within it
			s.damaged++
		}
		return
	}
	s.check(s.opt.CheckSnapshot, data)
	needs := s.list(data, c.full)
	switch {
	case s.opt.Accept != nil && !s.opt.Accept(data):
		return
	case s.opt.Until != 0 && pos > s.opt.Until:
		s.later = append(s.later, data)
		return
	}
	if !c.full && !s.partial && s.find(c.prev.id, len(s.snaps)) < 0 {
		return // it builds on one that was passed over
	}
	// Snapshots are captured one after another, so this one covers all that the one before does, although its writer may
	// not have known that the one before is in the log.
	if n := s.newest(); n != nil {
		c.after = max(c.after, n.after)
	}
	if c.full {
		s.snaps = nil
		s.fulls = append(s.fulls, full{commit: pos, keep: r.keep, needs: needs, short: c.after+1 < s.first})
		s.broken = false
	}
	s.needed = r.id
	s.snaps = append(s.snaps, snap{link{r.id, pos, u.first}, c, r.count, r.keep, data})
	// Determinants that only older snapshots need can go: damage that makes this one useless was before it.
	for len(s.determinants) > 0 && s.first <= c.after {
		s.determinants, s.first = s.determinants[1:], s.first+1
	}
}

// list notes the files of a snapshot, and returns its needs.
func (s *scan) list(snapshot []byte, full bool) changelog.Needs {
	needs, ok := s.opt.needs(snapshot, s.line)
	if !ok && !full && s.manifest {
		s.listed = nil // it may list any
	}
	s.manifest, s.files = ok, s.files || len(needs.Files) > 0
	if s.listed != nil {
		maps.Copy(s.listed, needs.Files)
	}
	return needs
}

// join returns the snapshot that c commits.
func (u upload) join(c commit) (data []byte, ok bool) {
	switch len(u.data) {
	case 0:
		data = c.inline
	case 1:
		data = u.data[0]
	default:
		data = bytes.Join(u.data, nil)
	}
	return data, uint64(c.chunks) == uint64(len(u.data)) && c.size == uint64(len(data)) && c.sum == crc32.Checksum(data, castagnoli)
}

// holds reports whether a task would be restored with all that it had recorded up to the known record; up to none, if that is
// zero.
func (s *scan) holds() bool {
	_, err := s.history()
	return err == nil && (s.found || s.known == s.needed)
}

// find returns the index of a usable snapshot before another one, or -1.
func (s *scan) find(id recordID, before int) int {
	for i := before - 1; i >= 0; i-- {
		if s.snaps[i].id == id {
			return i
		}
	}
	return -1
}

// missing returns the records that the newest snapshot builds on and that are not there.
func (s *scan) missing() (prev link, missing bool) {
	for i := len(s.snaps) - 1; !s.snaps[i].full; {
		prev = s.snaps[i].prev
		if i = s.find(prev.id, i); i < 0 {
			return prev, true
		}
	}
	return link{}, false
}

// newest returns the newest usable snapshot, or nil.
func (s *scan) newest() *snap {
	if len(s.snaps) == 0 {
		return nil
	}
	return &s.snaps[len(s.snaps)-1]
}

// history returns the history of the entries. It fails with a DamagedError, with stored.ErrNewer, and
// with the error of a check of Options.
func (s *scan) history() (*History, error) {
	if s.refused != nil {
		return nil, s.refused
	}
	after, near := uint64(0), Pos(0)
	h := &History{Damaged: s.damaged, Restarted: s.last.pos != 0, Later: s.later}
	if n := s.newest(); n != nil {
		after, near = n.after, n.pos
		for i := len(s.snaps) - 1; i >= 0; i = s.find(s.snaps[i].prev.id, i) {
			h.Chain = append(h.Chain, s.snaps[i].data)
			if s.snaps[i].full {
				break
			}
		}
		slices.Reverse(h.Chain)
	}
	bad := func(near Pos, what string, args ...any) (*History, error) {
		return nil, &DamagedError{Alias: s.alias, Near: near, What: fmt.Sprintf(what, args...)}
	}
	switch {
	case s.unsure != 0:
		return bad(s.unsure, "the last entry cannot be read, and may be a determinant record")
	case s.broken:
		return bad(s.last.pos, "the task had gone on after a loss of the log, and ended before its next full snapshot")
	case after+1 < s.first:
		return bad(near, "determinant records between %d and %d are missing, and no later snapshot covers them", after+1, s.first-1)
	}
	if skip := after + 1 - s.first; skip < uint64(len(s.determinants)) {
		h.Determinants = slices.Clip(s.determinants[skip:])
	}
	return h, nil
}

// errMore occurs when the newest part of a log does not suffice.
var errMore = errors.New("more must be read")
