package savepoint

import (
	"context"
	"encoding/json"
	"iter"
)

// Resized returns the same savepoint in blocks of at most so many bytes, for a store that takes no larger ones.
func Resized(from Blocks, most int) Blocks {
	if most >= maxBlock {
		return from
	}
	return resized{from, most}
}

type resized struct {
	from Blocks
	most int
}

// Read implements Blocks.
func (s resized) Read(ctx context.Context, _ []string) iter.Seq2[[]byte, error] {
	return generate(ctx, s.run)
}

func (s resized) run(ctx context.Context, put func([]byte)) error {
	type laneID struct {
		task uint64
		step string
	}
	tasks := map[uint64]*rewritten{}
	copied := map[laneID]uint64{} // how many blocks; a store may have one twice
	var t *rewritten              // of the block that is being read
	var r Reader
	r.onBlock = func(_ context.Context, raw []byte) error {
		b, err := decodeBlock(raw)
		if err != nil {
			return err
		}
		if tasks[b.task] == nil {
			tasks[b.task] = newRewritten(b, put)
			tasks[b.task].MaxBlock = max(1, s.most-blockOverhead)
		}
		t = tasks[b.task]
		t.version = max(t.version, raw[0])
		id := laneID{b.task, b.step}
		if b.step == "" || b.number != copied[id] { // the Reader rejects one that comes too early
			return nil
		}
		copied[id]++
		l := t.lane(b.step)
		l.pending = append(l.pending, b.bytes...)
		t.flush(l, 1)
		return nil
	}
	r.onNote = func(text []byte) { t.note(t.recounted(text)) }
	return r.Read(ctx, s.from)
}

// recounted returns a head as it is, or an end with the numbers of the blocks that were written.
func (t *rewritten) recounted(note []byte) json.RawMessage {
	var end object
	_ = json.Unmarshal(note, &end) // the Reader has checked it
	if end["blocks"] == nil {
		return note
	}
	blocks := map[string]uint64{}
	for step, l := range t.lanes {
		if step != "" {
			blocks[step] = l.blocks
		}
	}
	end.set("blocks", blocks)
	text, _ := json.Marshal(end) // it was JSON before
	return text
}
