package keyed

import (
	"encoding/binary"
	"fmt"

	"github.com/askback/askback/internal/keyed/changelog"
)

// A largeBase copies the entries that the last snapshot had, each as it is when its turn comes.
// Nothing is frozen for it: an entry that changes or goes meanwhile has a record in a later piece.
type largeBase struct {
	l    *large
	maps []*pieceWriter
	at   int    // the map whose turn it is
	next uint64 // and the number of its next entry
	file []byte
}

func newLargeBase(l *large) *largeBase {
	b := &largeBase{l: l}
	for _, t := range l.s.tables {
		b.maps = append(b.maps, &pieceWriter{m: t, size: l.log.PieceSize(), entries: t.len, nextSeq: t.storedSeq, inserted: new(tally), put: b.add})
	}
	return b
}

func (b *largeBase) add(parts ...[]byte) {
	if b.file == nil {
		b.file = b.l.log.Buffer()
	}
	head, records := parts[0], parts[1]
	b.file = append(append(binary.AppendUvarint(b.file, uint64(len(head)+len(records))), head...), records...)
}

func (b *largeBase) Step(budget int, put func(changelog.Upload)) (changelog.Progress, error) {
	if b.at < len(b.maps) {
		w := b.maps[b.at]
		if complete := b.copy(w, budget); w.err != nil {
			return changelog.Working, fmt.Errorf("encode map %q: %w", w.m.name, w.err)
		} else if complete {
			w.flush(lastOfBase)
			b.at, b.next = b.at+1, 0
		}
	}
	complete := b.at == len(b.maps)
	if b.filled() || complete && len(b.file) > 0 {
		put(changelog.InBuffer(b.file))
		b.file = nil
	}
	if complete {
		return changelog.Complete, nil
	}
	return changelog.Working, nil
}

func (b *largeBase) filled() bool { return len(b.file) >= b.l.log.FileSize() }

// copy goes on with a map. It finds its place by the number, since entries move between its calls.
func (b *largeBase) copy(w *pieceWriter, budget int) (complete bool) {
	for seq, c := range w.m.between(b.next, w.nextSeq) {
		budget -= 1 + w.add(opInsert, seq, c)/bytesPerEntry
		if b.next = seq + 1; budget <= 0 || b.filled() {
			return false
		}
	}
	return true
}

func (b *largeBase) Close(kept bool) {
	if !kept {
		return
	}
	b.l.outdated = false
	for _, w := range b.maps {
		if w.inserted.count > 0 {
			b.l.book(w.m.name).inserted = *w.inserted
		}
	}
}
