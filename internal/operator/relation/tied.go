package relation

import (
	"encoding/binary"
	"errors"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/eventtime"
	"github.com/askback/askback/internal/operator/bag"
	"github.com/askback/askback/internal/operator/timeline"
)

// A stream is tied to a table if both come from one log, whose source gives each round its time
// (operator.Tier). After each commit the feed sends that time along the stream, as a watermark. The
// values before it are a turn: they meet the table after exactly that round.
//
//	stream   v v W1  v W2      W3  v ...
//	table    ... R1    R2  R3  R4          R4 waits for the stream, and v for its watermark

// turns names the bag of the turns that wait. An item is a watermark, and its weight the number of values.
var turns = []byte("turns")

const (
	keyTurn    = "turn"     // the last watermark of the stream
	keyInTurns = "in turns" // how many of the waiting values are in a turn
	keyApplied = "applied"  // the last round
)

// endTurn takes a watermark of the stream.
func (s *enriching) endTurn(at int64) {
	if at >= int64(eventtime.Over) && at != timeline.End {
		return
	}
	kept, waiting := s.table.kept, int64(s.waiting.Len())
	kept.Put(keyTurn, at)
	n := waiting - number(kept, keyInTurns, 0)
	if n > 0 {
		var stamp [8]byte
		binary.BigEndian.PutUint64(stamp[:], uint64(at))
		s.table.held.bags.Add(turns, stamp[:], n)
		kept.Put(keyInTurns, waiting)
	}
}

// noteGeneration takes the newest watermark of the table. A generation that begins without rows must
// still empty the table, and in its turn.
func (s *enriching) noteGeneration(last, at int64) {
	if s.Tied && (last == timeline.Min || generation(last) != generation(at)) {
		s.table.held.list(at)
	}
}

// takeTurns applies rounds and joins values in their order, as far as both inputs have come.
func (s *enriching) takeTurns() {
	kept, bags, least := s.table.kept, s.table.held.bags, s.least()
	var turn bag.Cursor
	var stamp [8]byte
	for !s.x.Failed() {
		turn.First(bags, turns)
		if !turn.Valid() {
			s.advanceFor(number(kept, keyTurn, 0), least)
			return
		}
		copy(stamp[:], turn.Item)
		at, n := int64(binary.BigEndian.Uint64(stamp[:])), turn.Weight
		s.advanceFor(at, least)
		if least < at || !s.isReady() {
			return
		}
		if s.strict && at != timeline.End && number(kept, keyApplied, 0) > lastStampOf(at) {
			s.x.Fail(bolt.Permanent(s.x.Named(errLaterRound)))
			return
		}
		s.release(int(n))
		bags.Add(turns, stamp[:], -n)
		*kept.Entry(keyInTurns) -= n
	}
}

var errLaterRound = errors.New("values would meet a later state of their table than that of their commit, since the " +
	"table had a bad row then, or the job was changed without a drain: " +
	"to accept that, resume with AcceptLoss on the source")

// lastStampOf returns the last stamp that the round of a turn can have. The first round of a
// generation is stamped a microsecond after its turn.
func lastStampOf(turn int64) int64 { return turn + 2*generations - 1 }

// advanceFor applies the rounds up to that of a watermark of the stream, and further ones until the table is ready.
func (s *enriching) advanceFor(turn, least int64) {
	if turn == timeline.End {
		s.advance(least)
		return
	}
	held := &s.table.held
	for round := held.first(least); round != 0 && !s.x.Failed(); round = held.first(least) {
		if round > lastStampOf(turn) && s.isReady() {
			return
		}
		s.table.takeRound(round, s.table.deployOf)
		s.ready = false
	}
}
