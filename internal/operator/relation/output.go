package relation

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/stored/rules"
	"github.com/askback/askback/state"
)

// An Output describes the step by which a table leaves as a stream. It has one task.
type Output struct {
	Name string
	Row  *operator.Type
	// NewKey returns the function that appends the key of a row, which no other row may have. If it
	// is nil, the row is its own key, and may be there several times.
	NewKey func(rules.Rules) func(dst []byte, row operator.Ref) ([]byte, error)
	// Singly has each copy of a row that is its own key told like a row with a key of its own.
	Singly bool
	// Repeats is that of a Mixed mirror, or nil.
	Repeats func(key []byte) bool
	// Watch is that of an Asker; nil if the mirror is none.
	Watch func(job string) Watch
	// Served is the type of the keys if programs read the rows, and nothing else does; else nil.
	Served *operator.KeyType
}

// A Ruled mirror has keys whose encoding depends on the rules of the task.
type Ruled[T any] interface {
	// NewKeyUnder takes the place of NewKey.
	NewKeyUnder(rules.Rules) func(dst []byte, row T) ([]byte, error)
}

// Itemizer returns that of one task.
func (o Output) Itemizer(x operator.Host) Itemizer {
	rows := newCoder(o.Row)
	if o.NewKey == nil {
		return func(key, data []byte, row operator.Ref) (_, _ []byte, err error) {
			key, err = rows.append(key, row)
			return key, append(data, 0), err
		}
	}
	var keyOf func([]byte, operator.Ref) ([]byte, error)
	return func(key, data []byte, row operator.Ref) (_, _ []byte, err error) {
		if keyOf == nil { // the rules are known only once the task is prepared
			keyOf = o.NewKey(x.Rules())
		}
		if key, err = keyOf(key, row); err == nil {
			data, err = rows.append(data, row)
		}
		return key, data, err
	}
}

// A Receiver takes what an output emits. It keeps no address.
type Receiver struct {
	// Begin comes before all else if the output has never emitted a round.
	Begin func()
	// Change tells that a row was there so many times, and is now. With keys both are 0 or 1; if
	// both are 1, the row has replaced another.
	Change func(key []byte, row operator.Ref, was, is, round int64)
	// Commit ends a round that has had a call, after which the table has so many different rows.
	// With keys it also ends the first round of each generation.
	Commit func(rows int)
	// Serial, unless it is nil, is set to the number of each call before it. Numbers rise by one.
	Serial *int64
}

// An outputting is one task of an Output. Its rows are typed and exported, so that the next
// program can take back what this one has emitted.
type outputting struct {
	Output
	x      operator.Host
	step   *derived
	to     Receiver
	coder  *coder
	detach func(operator.Ref)
	rows   *operator.Map
	copies *state.Map[string, int64] // of the rows that are there more than once
	kept   *state.Map[string, int64]
	row    operator.Ref
	stored []byte
	single []byte // the key of a copy
	calls  bool   // the round has had one

	keysChecked, keysFit bool // see hasOwnKeys
}

// Part returns the part of the task.
func (o Output) Part(x operator.Host, to Receiver) *operator.Part {
	if to.Serial == nil {
		to.Serial = new(int64)
	}
	s := &outputting{Output: o, x: x, to: to, coder: newCoder(o.Row), detach: o.Row.Detach(), row: o.Row.Make()}
	d := &derived{name: o.Name, x: x, kernel: s, waits: true, ends: true}
	s.step = d
	if o.NewKey != nil {
		d.keyed = s
	}
	p := d.part(1)
	if o.Watch != nil {
		s.resends(d, p)
	}
	return p
}

func (s *outputting) open(ctx bolt.Context) error {
	var err1, err2, err3 error
	s.rows, err1 = operator.OpenMap(ctx, "rows", operator.AsSent(s.Row.Type))
	s.copies, err2 = state.Open[string, int64](ctx, "copies")
	s.kept, err3 = state.Open[string, int64](ctx, "output")
	if err := errors.Join(err1, err2, err3); err != nil {
		return err
	}
	rows := s.rows.ByKey("rows")
	rows.Past, s.step.past.Closed = &s.step.past, s.closed
	if s.Served != nil {
		s.serve(rows)
		return nil
	}
	begun := func() int64 { return number(s.kept, keyBegun, 0) }
	setBegun := func(n int64) { s.kept.Put(keyBegun, n) }
	s.x.Exports(rows, operator.ByKey("copies", s.copies), operator.Number(keyBegun, begun, setBegun))
	return nil
}

func (s *outputting) apply(c *changes, first bool) error {
	*s.to.Serial = number(s.kept, keyBegun, 0) // that of the last call
	if s.calls = *s.to.Serial == 0; s.calls {
		*s.to.Serial = c.round&(1<<62-1) + 1 // not 1, which would repeat the numbers of a dropped state
		s.to.Begin()
	} else if s.Watch != nil && s.x.Rules().MirrorsHeal() {
		s.kept.Put(keyChanged, 1)
	}
	if first {
		s.calls = s.calls || s.NewKey != nil || s.Singly
		s.kept.Delete(keySurplus)
		s.sweep(c)
	}
	passes := []int64{0}
	if s.NewKey == nil {
		passes = []int64{-1, 1}
	}
	for _, sign := range passes {
		for c.rewind(); !s.x.Failed() && c.nextKey(); {
			var err error
			if sign == 0 && !s.repeats(c.key) {
				err = s.replace(c, first)
			} else {
				err = s.count(c, first, sign)
			}
			if err != nil {
				return err
			}
		}
	}
	if s.calls && !s.x.Failed() {
		s.commit()
	}
	return nil
}

// repeats reports whether the row of a key may be there several times, and is told singly.
func (s *outputting) repeats(key []byte) bool { return s.Singly || s.Repeats != nil && s.Repeats(key) }

// surplus returns how many rows repeat another, if they are told singly. A savepoint does not hold that number.
func (s *outputting) surplus() int64 {
	if !s.Singly && s.Repeats == nil {
		return 0
	}
	all, known := s.kept.Get(keySurplus)
	if known {
		return all
	}
	for _, n := range s.copies.All() {
		all += n - 1
	}
	s.kept.Put(keySurplus, all)
	return all
}

func (s *outputting) commit() {
	*s.to.Serial++
	s.kept.Put(keyBegun, *s.to.Serial)
	s.to.Commit(s.rows.Len() + int(s.surplus()))
}

// sweep deletes the rows that the first round of a generation lacks.
func (s *outputting) sweep(c *changes) {
	for row := s.rows.Rows().From(0); row.Value != nil && !s.x.Failed(); row = s.rows.Rows().From(row.Number + 1) {
		if !c.has(row.Key()) {
			s.Row.Set(s.row, operator.Ref(row.Value))
			s.set([]byte(row.Text), number(s.copies, row.Text, 1), 0, c.round)
		}
	}
}

// count applies the change of a row that may repeat, if that has a sign. The sign 0 stands for both.
func (s *outputting) count(c *changes, first bool, sign int64) error {
	c.next()
	if !first && c.n*sign < 0 {
		return nil
	}
	was, is := int64(0), c.n
	if s.rows.Find(c.key) != nil {
		was = number(s.copies, operator.View(c.key), 1)
	}
	if !first {
		is += was
	}
	row := c.key
	if s.NewKey != nil {
		row = c.data
	}
	if is < 0 {
		return errRetracted("the row " + s.coder.show(row))
	}
	if is == was || (is-was)*sign < 0 {
		return nil
	}
	err := s.coder.decode(row, s.row)
	if err == nil {
		s.set(c.key, was, is, c.round)
	}
	return err
}

// replace applies the changes of a key.
func (s *outputting) replace(c *changes, first bool) (err error) {
	was := int64(0)
	if old := s.rows.Find(c.key); old != nil {
		s.Row.Set(s.row, old)
		if s.stored, err = s.coder.append(s.stored[:0], old); err != nil {
			return err
		}
		was = 1
	}
	var added []byte
	stays := was == 1 && !first
	for c.next() {
		switch {
		case c.n < 0 && (c.n < -1 || !stays || !bytes.Equal(c.data, s.stored)):
			return errRetracted("the row " + s.coder.show(c.data))
		case c.n < 0:
			stays = false
		case added != nil:
			return s.duplicate(added, c.data)
		case c.n > 1:
			return s.duplicate(c.data, c.data)
		default:
			added = c.data
		}
	}
	switch {
	case added == nil:
		s.set(c.key, was, 0, c.round)
	case stays:
		return s.duplicate(s.stored, added)
	case was == 0 || !bytes.Equal(added, s.stored):
		if err = s.coder.decode(added, s.row); err == nil {
			s.set(c.key, was, 1, c.round)
		}
	}
	return err
}

func (s *outputting) duplicate(a, b []byte) error {
	of := "mirror"
	if s.Served != nil {
		of = "served table"
	}
	return fmt.Errorf("two rows have one key of the %s, %s and %s: give the %[1]s a key that tells all rows apart, "+
		"or keep one row of each key with Top", of, s.coder.show(a), s.coder.show(b))
}

// set stores and emits the row that has been read.
func (s *outputting) set(key []byte, was, is, round int64) {
	s.step.past.Before(key, round)
	if is == 0 {
		s.rows.Delete(operator.View(key))
	} else {
		stored := s.rows.At(key)
		if s.Row.Set(stored, s.row); s.detach != nil {
			s.detach(stored)
		}
	}
	if s.repeats(key) && max(was, is) > 1 {
		s.kept.Put(keySurplus, s.surplus()+max(is, 1)-max(was, 1))
	}
	if is > 1 {
		*s.copies.At(key) = is
	} else if was > 1 {
		s.copies.Delete(operator.View(key))
	}
	s.calls = true
	s.tell(key, was, is, round-generation(round))
}

// tell emits the row that has been read.
func (s *outputting) tell(key []byte, was, is, round int64) {
	if !s.repeats(key) {
		*s.to.Serial++
		s.to.Change(key, s.row, was, is, round)
		return
	}
	var there int64
	if is > was {
		there = 1
	}
	for n := min(was, is); n < max(was, is) && !s.x.Failed(); n++ {
		s.single = binary.BigEndian.AppendUint64(append(s.single[:0], key...), uint64(n))
		*s.to.Serial++
		s.to.Change(s.single, s.row, 1-there, there, round)
	}
}
