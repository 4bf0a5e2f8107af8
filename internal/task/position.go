package task

import (
	"bytes"
	"fmt"
	"slices"
	"weak"

	"github.com/klauspost/compress/s2"

	"github.com/askback/askback/internal/base/delta"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/internal/stored"
)

// A lastOwn is the core's part of a spout's newest snapshot, if increments hold only a delta of it, behind
// stored.CoreDelta. A position has all partitions, and few of them move.
type lastOwn struct {
	own    []byte
	spare  func() *[]byte // held weakly; they take turns, so that a snapshot seldom leaves garbage
	deltas int            // bytes since the last full snapshot
}

// buffer returns room for the next own.
func (l *lastOwn) buffer() []byte {
	if l.spare == nil {
		return nil
	}
	if b := l.spare(); b != nil && cap(*b) > len(l.own) { // else it would grow by more than it needs
		return *b
	}
	return nil
}

// inDeltas reports whether increments hold deltas of own. A spout that logs ahead has an increment for every few
// records, so even a small own would be most of it.
func (d *snapshots) inDeltas(own []byte) bool {
	return d.large(own) || d.cfg.Task.Operator.LogAhead
}

// large reports whether own is so large that its changes decide when a snapshot is full.
func (d *snapshots) large(own []byte) bool {
	return d.op.spout != nil && len(own) > recovery.LargePosition
}

// next returns what a snapshot stores of own, which it keeps.
func (l *lastOwn) next(own []byte, full bool) []byte {
	was := l.own
	if l.own, l.spare = own, weak.Make(new(was[:0])).Value; full || was == nil {
		l.deltas = 0
		if len(own) <= recovery.LargePosition {
			return slices.Clone(own) // its buffer is used again
		}
		return pack(own)
	}
	part := pack(delta.Append([]byte{stored.CoreDelta}, was, own))
	l.deltas += len(part)
	return part
}

// packBlock is how many bytes are compressed at once.
const packBlock = 256 << 10

// pack compresses a large part of such a snapshot. The rows of a position are much alike, and so are the
// determinants that have found them.
func pack(part []byte) []byte {
	if len(part) <= recovery.LargePosition {
		return part
	}
	packed, room := append(make([]byte, 0, len(part)/3), stored.Packed), make([]byte, s2.MaxEncodedLen(min(len(part), packBlock)))
	for block := range slices.Chunk(part, packBlock) {
		packed = stored.AppendText(packed, s2.Encode(room, block))
	}
	return packed
}

// unpack reverses pack.
func unpack(packed []byte) (part []byte, err error) {
	rest, ok := bytes.CutPrefix(packed, []byte{stored.Packed})
	if !ok {
		return packed, nil
	}
	for len(rest) > 0 {
		var block []byte
		block, rest, ok = stored.CutText(rest)
		n, err := s2.DecodedLen(block)
		if !ok || err != nil || n > packBlock {
			return nil, s2.ErrCorrupt
		}
		part = slices.Grow(part, n)[:len(part)+n]
		if _, err := s2.Decode(part[len(part)-n:], block); err != nil {
			return nil, err
		}
	}
	return part, nil
}

// ownAfter returns the core's part of a snapshot, given that of the one before.
func ownAfter(was, part []byte) ([]byte, error) {
	if len(part) == 0 || part[0] != stored.CoreDelta {
		return part, nil
	}
	own, err := delta.Apply(make([]byte, 0, len(was)+len(part)), was, part[1:])
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrSnapshot, err)
	}
	return own, nil
}
