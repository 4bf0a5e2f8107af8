package keyed

import (
	"encoding/binary"

	"github.com/askback/askback/internal/stored"
)

// spoolChunk is the size of the chunks in which records wait: one growing slice would be copied
// again and again, tens of megabytes at a time.
const spoolChunk = 64 << 10

// A pieceWriter cuts the records of one map into pieces. Without put it gathers them in chunks
// instead, as they come, for one section of a snapshot.
type pieceWriter struct {
	m        *Map
	size     int // at which a piece is complete
	entries  int
	nextSeq  uint64
	inserted *tally
	put      func(parts ...[]byte)

	head, records  []byte
	chunks         [][]byte // before records
	count, lastSeq uint64
	early          early
	err            error
}

// add adds the record of an entry, and returns by how much that has made a piece longer.
func (w *pieceWriter) add(op byte, seq uint64, c *cell) int {
	if w.err != nil {
		return 0
	}
	var b []byte
	if b, w.err = w.m.appendEntry(w.begin(op, seq), op, c); w.err != nil {
		return 0
	}
	return w.end(op, b)
}

// addOutOfTurn takes an entry that is about to change. For a piece, a new one waits, encoded, for
// its turn.
func (w *pieceWriter) addOutOfTurn(op byte, seq uint64, c *cell) {
	if op != opInsert || w.err != nil || w.put == nil {
		w.add(op, seq, c)
		return
	}
	var b []byte
	if b, w.err = w.m.appendEntry(w.early.room(), op, c); w.err == nil {
		w.early.push(seq, b)
	}
}

func (w *pieceWriter) addEarly() int {
	e := w.early.pop()
	return w.end(opInsert, append(w.begin(opInsert, e.seq), e.body...))
}

func (w *pieceWriter) begin(op byte, seq uint64) []byte {
	jump := int64(seq - w.lastSeq)
	w.lastSeq = seq + 1
	return binary.AppendVarint(append(w.records, 0, op), jump)
}

func (w *pieceWriter) end(op byte, records []byte) (n int) {
	at := len(w.records)
	w.records = endRecord(records, at)
	if w.count++; w.put == nil {
		if len(w.records) > spoolChunk*7/8 {
			w.chunks, w.records = append(w.chunks, w.records), make([]byte, 0, spoolChunk)
		}
		return 0
	}
	if n = len(w.records) - at; op == opInsert {
		w.inserted.add(n)
	}
	if len(w.records) >= w.size {
		w.flush(notLast)
	}
	return n
}

func (w *pieceWriter) flush(end pieceEnd) {
	w.head = w.appendHead(binary.AppendUvarint(append(w.head[:0], end), uint64(w.entries)), len(w.records))
	w.put(w.head, w.records)
	w.records, w.count, w.lastSeq = w.records[:0], 0, 0
}

// appendHead appends all of a section but the records, whose length in bytes it is given.
func (w *pieceWriter) appendHead(dst []byte, size int) []byte {
	for _, text := range []string{w.m.name, w.m.kind.name, w.m.value.name} {
		dst = stored.AppendText(dst, text)
	}
	dst = binary.AppendUvarint(dst, w.count)
	dst = binary.AppendUvarint(dst, w.nextSeq)
	return binary.AppendUvarint(dst, uint64(size))
}

// An early holds new entries that were encoded before their turn. Package container/heap would allocate for each.
type early struct {
	heap  []earlyEntry // the least number first
	chunk []byte       // what is left of it
}

type earlyEntry struct {
	seq  uint64
	body []byte // key and value
}

// room returns where to append the next body.
func (e *early) room() []byte {
	if cap(e.chunk) < spoolChunk/8 {
		e.chunk = make([]byte, 0, spoolChunk)
	}
	return e.chunk
}

func (e *early) push(seq uint64, body []byte) {
	if len(body) <= cap(e.chunk) {
		e.chunk = body[len(body):]
	}
	h := append(e.heap, earlyEntry{seq, body})
	for i := len(h) - 1; i > 0 && h[i].seq < h[(i-1)/2].seq; i = (i - 1) / 2 {
		h[i], h[(i-1)/2] = h[(i-1)/2], h[i]
	}
	e.heap = h
}

func (e *early) pop() earlyEntry {
	h, n := e.heap, len(e.heap)-1
	first := h[0]
	h[0], h[n], e.heap = h[n], earlyEntry{}, h[:n]
	for i, child := 0, 1; child < n; i, child = child, 2*child+1 {
		if child+1 < n && h[child+1].seq < h[child].seq {
			child++
		}
		if h[i].seq < h[child].seq {
			break
		}
		h[i], h[child] = h[child], h[i]
	}
	return first
}
