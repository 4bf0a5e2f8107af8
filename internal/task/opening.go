package task

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"slices"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/operator/usercode"
	"github.com/askback/askback/internal/stored"
)

// An opening is the first output of a spout or reader of the user's whose position stays the same while it emits.
//
// Such a position is right for live input, which continues by itself. Any other spout begins again after a restore,
// and no checksum shows that if nothing is to be replayed. So snapshots hold the opening, and a restored task fails
//
//   - if the spout emits the same opening again;
//   - if it changes a counter in its fields, and has not declared by LogAhead that its input is live.
//
// To save the spout's fields instead would break live spouts: their goroutines use them, and a restored flag would
// keep those from being started.
type opening struct {
	source   positioned // nil: there is none, or its position has moved
	position []byte     // before the first call

	calls   int    // that emit and are still to be looked at
	records uint64 // emitted up to the last look
	sums    []byte // the different checksums of these calls, in their order
	earlier []byte // the sums of the restored snapshot

	counters usercode.Counters // nil unless a change of them is an error
	counted  []byte            // their values before the first call
}

// A positioned is a spout or a reader.
type positioned interface{ Position(dst []byte) []byte }

const (
	// An opening is complete with eight different sums. Live input hardly ever repeats so many in their order.
	openingSize  = 8 * crc32.Size
	openingCalls = 256

	// openingName stands in the place of a step's name among the plain fields of a snapshot.
	openingName = "\x00opening"
)

var (
	errBeginsAgain = errors.New("it has begun its input again after a restart, since its Position stays the same " +
		"while it emits: " + positionRemedy)
	errLostCount = errors.New("it has lost what it counts in its fields in a restart, since its Position stays the " +
		"same while it emits: " + positionRemedy + "; or declare LogAhead(true) on it if its input is live")
)

const positionRemedy = "return from Position how far it has come, resume there in Seek, and start with a new log"

// watchOpening follows the restore. A strategy that repeats tuples anyway needs no watch.
func (l *loop) watchOpening() {
	o, strategy := &l.opening, l.cfg.Plan.Strategy
	if l.op.spout == nil || !l.savesFields() || !strategy.ExactlyOnce || !l.cfg.Rules.RefusesRisks() || l.cfg.Replay {
		return
	}
	parts := usercode.Parts("", l.op.spout)
	i := slices.IndexFunc(parts, func(p usercode.Part) bool { return usercode.IsSource(p.Value) })
	if i < 0 {
		return
	}
	o.source = parts[i].Value.(positioned)
	o.position, o.calls = o.source.Position(nil), openingCalls
	mustRepeat := strategy.KeepsIDs() && !l.cfg.Task.Operator.LogAhead
	if len(o.earlier) > 0 && mustRepeat && !l.maps.Used() { // keyed state may stand for the position
		o.counters = usercode.CountersOf(o.source)
		o.counted = o.counters.Read()
	}
}

// checkOpening follows a call of Next. For a spout with a position it ends the watch at the first one that emits.
func (l *loop) checkOpening() error {
	o, records := &l.opening, l.records()
	if records == o.records {
		return nil
	}
	o.records = records
	o.calls--
	if !o.stands() {
		return nil
	}
	if !bytes.Equal(o.counters.Read(), o.counted) {
		return bolt.Permanent(errLostCount)
	}
	var sum uint32
	for _, s := range l.outputs.streams {
		sum = crc32.Update(sum, crc32.IEEETable, s.row.Encoded()) // it still holds the stream's last tuple
	}
	if o.add(sum); len(o.sums) < openingSize {
		return nil
	}
	o.calls = 0
	if bytes.Equal(o.sums, o.earlier) {
		return bolt.Permanent(errBeginsAgain)
	}
	return nil
}

// stands reports whether the position is still the first one. Otherwise it ends the watch.
func (o *opening) stands() bool {
	if o.source != nil && !bytes.Equal(o.source.Position(nil), o.position) {
		*o = opening{}
	}
	return o.source != nil
}

// add appends a sum, unless the opening has it already.
func (o *opening) add(sum uint32) {
	for known := range slices.Chunk(o.sums, crc32.Size) {
		if binary.BigEndian.Uint32(known) == sum {
			return
		}
	}
	o.sums = binary.BigEndian.AppendUint32(o.sums, sum)
}

// append appends the longest opening that is known, in the form of a step's plain fields.
func (o *opening) append(b []byte) []byte {
	sums := o.earlier
	if len(o.sums) > len(sums) {
		sums = o.sums
	}
	if len(sums) == 0 || !o.stands() {
		return b
	}
	return stored.AppendText(stored.AppendText(b, openingName), sums)
}
