package checkpoint

import (
	"context"
	"encoding/binary"
)

// fence stops a writer that appends so fast that no begin record gets between: that must name the last
// entry, and a fence need not. A fence is no part of any history, so it may come late, twice or not at all.
//
// It is a chunk record of the rival's incarnation, whose body is only the rival's ID. Programs of every stored
// format stop at such a record of another writer, and pass over it when they restore.
func (w *Writer) fence(ctx context.Context, rival line) (appended bool) {
	w.number++
	w.fenced = w.epoch
	r := record{kind: kindChunk, incarnation: rival.incarnation, id: recordID{w.opt.ID, w.number}}
	entry := appendRecord(nil, w.seed, r, binary.LittleEndian.AppendUint64(nil, rival.id.writer))
	_, err := w.log.Append(ctx, w.alias, End, entry) // the begin record meets the same error
	return err == nil
}

// bridge gives compare-and-set an entry to compare with, when the alias's last one is damaged in the copy
// that compares and whole in another. It is a fence that stops nobody. If that copy overlooks the bridge
// too, only another copy in its place helps, and the writer waits for that.
func (w *Writer) bridge(ctx context.Context) {
	if !w.bridged {
		w.bridged = w.fence(ctx, line{})
	}
}

// fences returns the writer that r stops, if it is a fence.
func (r record) fences() (writer uint64, ok bool) {
	if r.kind != kindChunk || len(r.body) != 8 {
		return 0, false
	}
	return binary.LittleEndian.Uint64(r.body), true
}
