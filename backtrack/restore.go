package backtrack

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"

	"github.com/askback/askback/channel"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/msgid"
)

// restore brings the machine to the newest snapshot (R2) and queues the determinants recorded after it (R4). The frames
// that were retained are retained again, under the new incarnation's name. The targets report how far the channels were
// released, since no log holds it (see output).
func (m *machine) restore(h recovery.History) error {
	frames := make([][]channel.Frame, len(m.out))
	for k, part := range h.Chain {
		if err := m.apply(part, frames); err != nil {
			return fmt.Errorf("snapshot %d of %d: %w", k+1, len(h.Chain), err)
		}
	}
	if err := m.restoreDeterminants(&h); err != nil {
		return err
	}
	m.takeShown()
	m.placeStrays()
	m.Snap.Restore(len(h.Chain) > 0, m.Stage.Finished())
	m.restoreAhead(&h)
	for i := range m.in {
		in := &m.in[i]
		in.acceptedSum, in.recorded = in.Sum, in.Consumed
	}
	for _, e := range m.determinants.replay {
		if e.kind == turn {
			m.in[e.input].recorded += msgid.Seq(e.value)
		}
	}
	for o := range m.out {
		out := &m.out[o]
		out.Released = out.Stable
		if err := out.Retained.Restore(frames[o], out.Port, m.Incarnation, out.Stable, max(out.Stable, out.Emitted)); err != nil {
			return fmt.Errorf("%w: %w", errSnapshot, err)
		}
		m.RetainedBytes += int(out.Retained.Bytes())
	}
	return nil
}

// restoreDeterminants queues the entries that come after the snapshot. A snapshot is frozen before it is uploaded, so
// records may hold entries that it covers already; a hole among the others cannot be filled. A replay for a debugger, which has later
// snapshots, ends its record there.
func (m *machine) restoreDeterminants(h *recovery.History) error {
	l := &m.determinants
	pieces, covered, err := m.pieces(h)
	if err != nil {
		return err
	}
	for _, p := range pieces {
		for k, e := range p.entries {
			switch number := p.first + uint64(k); {
			case number <= l.last:
			case number == l.last+1:
				l.replay = append(l.replay, e)
				l.last++
			case len(h.Later) > 0:
				l.gap = true
			default:
				// The entry was never recorded, since a snapshot covered it; that snapshot was damaged, and passed over.
				return fmt.Errorf("%w: entries after #%d are missing, the next record begins at #%d", errDeterminants, l.last, number)
			}
		}
	}
	m.setPreparedAside()
	if m.Spout {
		l.setVerdictsAside()
	}
	for _, e := range l.replay {
		if e.kind == givenUpKind {
			l.givenUps++
		}
		if e.isFuture() {
			l.futures++
		}
	}
	// The program before may have ticked the operator. Its turns are repeated, and the record goes on in their form.
	l.turns = l.turns || slices.ContainsFunc(l.replay, func(e entry) bool { return e.kind.begins() })
	l.gap = l.gap || l.last < covered
	l.durable = l.last
	return nil
}

// A piece is some consecutive entries of the determinant log.
type piece struct {
	first   uint64 // the number of the first
	entries []entry
}

// pieces returns the entries of a history, from records and from snapshots that come after the one to restore, and the number of the newest that any of
// these snapshots covers. It sets the notes among the records aside.
func (m *machine) pieces(h *recovery.History) (pieces []piece, covered uint64, err error) {
	records := h.Determinants
	for _, part := range h.Later {
		head, err := decodeHead(recovery.Decode(part))
		if err != nil {
			return nil, 0, err
		}
		covered = max(covered, head.last)
		if len(head.record) > 0 {
			records = append(records[:len(records):len(records)], head.record)
		}
	}
	for _, record := range records {
		if body, is := bytes.CutPrefix(record, notesHead); is {
			if err := m.notes.read(body); err != nil {
				return nil, 0, err
			}
			continue
		}
		first, entries, err := decodeDeterminants(record, len(m.in))
		if err != nil {
			return nil, 0, err
		}
		pieces = append(pieces, piece{first, entries})
	}
	slices.SortStableFunc(pieces, func(a, b piece) int { return cmp.Compare(a.first, b.first) })
	return pieces, covered, nil
}
