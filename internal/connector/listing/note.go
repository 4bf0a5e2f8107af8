package listing

import (
	"context"
	"encoding/binary"
	"errors"
	"slices"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/stored"
)

// A note says which objects one task has dealt with:
//
//	version  task  tasks  unordered  folder  choice  count  summary …  ledger
//	summary: last  cursor's key  unread  size  folded  7 times  the digest, unless folded is 0
//	ledger, only in version 2: the time of its last sweep  its entries
//
// Numbers are varints, and texts follow their length.
type note struct {
	task, tasks int
	unordered   bool
	choice      string
	spans       []*span
	text        string // all of it

	hasLedger bool
	sweptAt   int64
	entries   []byte
}

const (
	cursorNote = 1
	ledgerNote = 2
	noteSpans  = 64 // about so many closed spans are left when neighbours are joined
)

// encode joins neighbours where it can, so that the note does not grow with the store.
func (l *Lister) encode() string {
	size := 0
	for _, s := range l.spans {
		size += s.size
	}
	now := l.now().UnixNano()
	isOpen := func(s *summary) bool { return s.unread || now < s.openUntil || s.last == "" }
	var all []summary
	var limit stamp // of the last one
	for _, s := range l.spans {
		next := s.summary
		if s.seen {
			next.unread = s.firstUnread().isSet()
		}
		if len(all) > 0 {
			run := &all[len(all)-1]
			fits := run.size+next.size <= size/noteSpans && isOpen(run) == isOpen(&next)
			if fits && shareCursor(run, &next, limit, s.limit()) {
				run.join(&next)
				limit = earlier(limit, s.limit())
				continue
			}
		}
		all = append(all, next)
		limit = s.limit()
	}
	version := byte(ledgerNote)
	if l.Once {
		version = cursorNote
	}
	b := binary.AppendUvarint([]byte{version}, uint64(l.Task))
	b = binary.AppendUvarint(b, uint64(l.Tasks))
	b = appendBool(b, l.unordered)
	b = stored.AppendText(b, l.Folder)
	b = stored.AppendText(b, l.Choice)
	b = binary.AppendUvarint(b, uint64(len(all)))
	for i := range all {
		b = all[i].append(b)
	}
	if l.Once {
		return string(b)
	}
	b = binary.AppendVarint(b, l.ledger.sweptAt)
	b = binary.AppendUvarint(b, uint64(len(l.ledger.stored)))
	return string(b) + string(l.ledger.stored)
}

func earlier(a, b stamp) stamp {
	if a.before(b) {
		return a
	}
	return b
}

func appendBool(b []byte, on bool) []byte {
	if on {
		return append(b, 1)
	}
	return append(b, 0)
}

func (s *summary) times() []*int64 {
	unused := new(int64)
	return []*int64{&s.cursor.time, &s.born, &s.listedAt, &s.openUntil, &s.firstTime, &s.lastTime, unused}
}

func (s *summary) append(b []byte) []byte {
	b = stored.AppendText(b, s.last)
	b = stored.AppendText(b, s.cursor.key)
	b = appendBool(b, s.unread)
	b = binary.AppendUvarint(b, uint64(s.size))
	b = append(b, 0) // no digest follows
	for _, t := range s.times() {
		b = binary.AppendVarint(b, *t)
	}
	return b
}

func (s *summary) decode(r *stored.Reader) {
	s.last = string(r.Text())
	s.cursor.key = string(r.Text())
	s.unread = r.Byte() != 0
	s.size = int(r.Uvarint())
	s.folded = int(r.Uvarint())
	for _, t := range s.times() {
		*t = r.Varint()
	}
	if s.folded == 0 {
		return
	}
	for i := range s.digest {
		s.digest[i] = r.LittleEndian(8)
	}
}

var errNote = bolt.Permanent(errors.New("the source's position has a note that this program cannot read: " +
	"go on with the program that has stored it"))

// decodeNote reads a note for a lister of a folder, which may not be the one that it was written for.
func decodeNote(text, folder string) (*note, error) {
	r := &stored.Reader{B: []byte(text)}
	version := r.Byte()
	n := &note{task: int(r.Uvarint()), tasks: int(r.Uvarint()), unordered: r.Byte() != 0, text: text}
	covered := string(r.Text())
	n.choice = string(r.Text())
	for left := r.Uvarint(); left > 0 && !r.Bad; left-- {
		s := new(span)
		s.decode(r)
		n.spans = append(n.spans, s)
	}
	n.hasLedger = version == ledgerNote
	if n.hasLedger {
		n.sweptAt = r.Varint()
		n.entries = r.Text()
	}
	isKnown := (version == cursorNote || n.hasLedger) && len(n.entries)%entryBytes == 0
	hasEnd := len(n.spans) > 0 && n.spans[len(n.spans)-1].last == ""
	if !isKnown || !r.Done() || !hasEnd || n.task < 0 || n.task >= n.tasks {
		return nil, errNote
	}
	if covered != folder && covered != "" {
		n.confine(covered)
	}
	return n, nil
}

// confine ends the spans at the bounds of their folder, since they say nothing of other keys.
func (n *note) confine(folder string) {
	end := folder[:len(folder)-1] + string(folder[len(folder)-1]+1)
	inside := n.spans[find(n.spans, folder+"\x00") : find(n.spans, end)+1]
	inside[len(inside)-1].last = end
	before := new(span)
	before.last = folder
	n.spans = slices.Concat([]*span{before}, inside, []*span{{}})
}

// restore begins from the task's notes. The first round lists only the spans in which something was going on.
func (l *Lister) restore(ctx context.Context, r Round) error {
	l.ledger, l.inherited = ledger{entries: map[uint64]entry{}}, nil
	own := &note{choice: l.Choice, spans: []*span{{}}}
	for i, text := range append([]string{r.Notes.Own}, r.Notes.Inherited...) {
		if text == "" {
			continue
		}
		n, err := decodeNote(text, l.Folder)
		if err != nil {
			return err
		}
		l.large, l.unordered = true, l.unordered || n.unordered
		l.ledger.load(n.entries, i == 0)
		if i == 0 && n.hasLedger != l.Once {
			own = n
		} else if !n.hasLedger {
			l.inherited = append(l.inherited, n)
		}
	}
	for i := 0; i < len(l.inherited) && !l.Once; i++ {
		if err := l.audit(ctx, r, l.inherited[i]); err != nil {
			return err
		}
	}
	l.spans, l.ledger.sweptAt, l.restoredAt = own.spans, own.sweptAt, l.now().UnixNano()
	for _, s := range l.spans {
		s.due = s.unread || s.listedAt == 0 || own.choice != l.Choice
	}
	for id := range r.Known {
		l.Recheck(id.Key)
	}
	return nil
}
