package relation

import (
	"errors"
	"strconv"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/eventtime"
	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/operator/bag"
	"github.com/askback/askback/internal/operator/order"
	"github.com/askback/askback/internal/operator/timeline"
)

// An Enrich describes the join of a stream, the left side, to the latest rows of a table. Its event
// time is the stream's. The watermarks of the table reach it as marks.
type Enrich struct {
	Name  string
	Sides [2]Side
	Pairs *operator.Type
	Pair  func(pair, left, right operator.Ref)
	Tied  bool // both come from one log; see tied.go
	Loose bool // tied values may meet a later round than their own
}

// An enriching is one task of an Enrich.
type enriching struct {
	Enrich
	table   derived
	x       operator.Host
	keyer   *operator.Keyer
	rows    *coder
	bags    *bag.Bags
	waiting *order.Hold // the values that came before the table was ready
	marks   []string    // the keys of the watermarks of the table's channels
	found   bag.Cursor

	deploy  int64 // of the running program. It is no determinant, so it only calls for a greeting
	greeted bool  // the state has that deploy
	ready   bool  // what isReady has found; it is asked again while this is false
	strict  bool  // a tied value that would meet a later round fails the task

	row, pair operator.Ref
	next      func(operator.Ref)
}

const (
	tablePort   = 1
	keyWithheld = "withheld"
	keyMissed   = "missed"
	keyMark     = "mark"    // the newest of the table
	keyStarted  = "started" // the deploy of the last greeting
)

// Part returns the part of one task.
func (e Enrich) Part(x operator.Host) *operator.Part {
	row := e.Sides[1].Row
	s := &enriching{Enrich: e, x: x, keyer: e.Sides[0].Key.Keyer(), rows: newCoder(row), row: row.Make(), pair: e.Pairs.Make(), next: x.Output(0).At}
	s.table = derived{name: e.Name, x: x, kernel: s, enriches: true, ends: true}
	for channel := range x.Channels(tablePort) {
		s.marks = append(s.marks, "mark."+strconv.Itoa(channel))
	}
	return &operator.Part{
		Ports: []operator.Push{{At: s.take}, {At: s.table.held.take}}, Prepare: s.table.prepare, Mark: s.mark, Withholds: s.withholds,
		Busy:    func() bool { return s.waiting.Has(timeline.Max) },
		Loading: func() bool { return !s.isReady() },
		Greet:   s.greet, Ungreeted: s.ungreeted, Alert: s.table.alert,
		Missed: func() uint64 { return uint64(number(s.table.kept, keyMissed, 0)) },
	}
}

func (s *enriching) open(ctx bolt.Context) error {
	s.deploy = int64(s.x.Deploy())
	s.Tied = s.Tied && s.x.Rules().EnrichWaits()
	s.strict = s.Tied && !s.Loose && s.x.Rules().RefusesRisks()
	var err1, err2 error
	s.bags, err1 = bag.Open(ctx, "rows", nodeSize(s.x, storedNode))
	if s.waiting, err2 = order.OpenHold(s.x, ctx, "held", s.Sides[0].Row); err2 == nil {
		missed := func() int64 { return number(s.table.kept, keyMissed, 0) }
		s.x.Exports(s.waiting.Table(s.x, "held", s.Sides[0].Key), operator.Number(keyMissed, missed, func(n int64) {
			if task, _ := s.x.Place(); task == 0 {
				*s.table.kept.Entry(keyMissed) += n
			}
		}))
	}
	return errors.Join(err1, err2)
}

func (s *enriching) apply(c *changes, first bool) error {
	if s.Tied {
		s.table.kept.Put(keyApplied, c.round)
	}
	if first {
		s.bags.Reset()
	}
	for c.nextKey() {
		for c.next() {
			if s.bags.Add(c.key, c.data[1:], c.n) < 0 {
				return errRetracted("the row " + s.rows.show(c.data[1:]))
			}
		}
	}
	return nil
}

func (s *enriching) take(v operator.Ref) {
	if !s.Tied && s.isReady() {
		s.join(v)
	} else {
		s.waiting.Put(0, 0, v)
	}
}

// ungreeted reports whether the state is yet to learn of the running program.
func (s *enriching) ungreeted() bool {
	if !s.greeted {
		started, known := s.table.kept.Get(keyStarted)
		s.greeted = known && started == s.deploy || !s.x.Rules().EnrichWaits()
	}
	return !s.greeted
}

// greet notes a deploy. In a replay it may be an earlier one.
func (s *enriching) greet() {
	s.table.kept.Put(keyStarted, int64(s.x.Deploy()))
	s.greeted, s.ready = false, false
}

// isReady reports whether the table has had its first round since the program has started, and has no bad row.
func (s *enriching) isReady() bool {
	if s.ready {
		return true
	}
	kept := s.table.kept
	computed := number(kept, keyDeploy, 0)
	current := number(kept, keyStarted, computed) == computed || s.least() == timeline.End
	if s.Tied { // the order of the rounds tells which generation a value meets
		current = number(kept, keyBroken, 0) == 0
	}
	s.ready = s.table.loaded() && !s.table.stale() && current
	return s.ready
}

// least returns the least watermark of the table's channels.
func (s *enriching) least() int64 {
	least := int64(timeline.End)
	for _, key := range s.marks {
		least = min(least, number(s.table.kept, key, timeline.Min))
	}
	return least
}

func (s *enriching) join(v operator.Ref) {
	if s.found.First(s.bags, s.keyer.Text(v)); !s.found.Valid() {
		if *s.table.kept.Entry(keyMissed)++; s.Sides[0].Outer {
			s.Pair(s.pair, v, nil)
			s.next(s.pair)
		}
	}
	for ; s.found.Valid() && !s.x.Failed(); s.found.Next() {
		if err := s.rows.decode(s.found.Item, s.row); err != nil {
			s.x.Fail(bolt.Permanent(s.x.Named(err)))
			return
		}
		for range s.found.Weight {
			s.Pair(s.pair, v, s.row)
			s.next(s.pair)
		}
	}
}

// withholds keeps a watermark of the stream back while values before it wait. Those of a tied stream
// are no event time.
func (s *enriching) withholds(at int64) bool {
	if s.Tied && at < int64(eventtime.Over) {
		return true
	}
	waits := s.waiting.Has(timeline.Max)
	if waits {
		s.table.kept.Put(keyWithheld, at)
	}
	return waits
}

func (s *enriching) mark(port, channel int, at int64) {
	kept := s.table.kept
	switch {
	case port == tablePort:
		kept.Put(s.marks[channel], at)
		if last := number(kept, keyMark, timeline.Min); at != timeline.End && at > last {
			kept.Put(keyMark, at)
			s.noteGeneration(last, at)
		}
	case s.Tied:
		s.endTurn(at)
	default:
		return
	}
	if s.Tied {
		s.takeTurns()
	} else {
		s.advance(s.least())
		s.release(s.waiting.Len())
	}
	withheld, some := kept.Get(keyWithheld)
	if some && !s.waiting.Has(timeline.Max) {
		kept.Delete(keyWithheld)
		s.x.Advance(withheld)
	}
}

// advance applies the rounds up to a stamp.
func (s *enriching) advance(to int64) {
	s.table.advance(to, number(s.table.kept, keyMark, timeline.Min))
	s.ready = false
}

// release joins the next n values that wait, if the table is ready for that.
func (s *enriching) release(n int) {
	for ; n > 0 && s.isReady() && !s.x.Failed(); n-- {
		_, v := s.waiting.Take()
		s.join(v)
	}
}
