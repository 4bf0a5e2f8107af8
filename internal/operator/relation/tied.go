package relation

import (
	"encoding/binary"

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
		if !s.isReady() { // the round that makes the table ready is a later one
			s.advanceUntilReady(least)
		}
		if least < at || !s.release(int(n)) {
			return
		}
		bags.Add(turns, stamp[:], -n)
		*kept.Entry(keyInTurns) -= n
	}
}

// advanceFor applies the rounds up to that of a watermark of the stream. The first round of a
// generation is stamped a microsecond later, and is never kept waiting: nothing else tells that it is whole.
func (s *enriching) advanceFor(turn, least int64) {
	newest := number(s.table.kept, keyMark, timeline.Min)
	gen := number(s.table.kept, keyGeneration, noGeneration)
	if turn == timeline.End || least == timeline.Min || generation(newest) != gen {
		s.advance(least)
		return
	}
	if least != timeline.End && generation(least) != gen {
		return
	}
	s.advance(min(least, turn+generations+gen))
}

// advanceUntilReady applies one round after the other while the table has a bad row.
func (s *enriching) advanceUntilReady(least int64) {
	for last := int64(0); s.table.stale() && !s.x.Failed(); {
		round := s.table.held.first(least)
		if round == 0 || round == last {
			return
		}
		last = round
		s.advanceFor(round-generation(round)-generations, least)
	}
}
