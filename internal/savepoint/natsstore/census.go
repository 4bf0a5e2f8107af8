package natsstore

import (
	"context"
	"errors"
	"fmt"

	"github.com/askback/askback/internal/transport/jsapi"
)

// errLacks occurs when the replica that has answered lacks a block. The next question may reach another one.
var errLacks = errors.New("a replica lacks the next block")

// A census knows which sequence numbers the blocks of each subject have.
//
// A server passes over a damaged block, and still counts it. To a reader of one subject that gap is a block of another
// subject. Only a reading of all subjects shows it, since no sequence number is missing there. So a process reads once
// through the blocks that a replicated store had before it came. Those that it sees arriving have just been stored.
type census struct {
	turn  chan struct{}       // its holder owns the other fields
	of    map[string][]uint64 // by subject; a list only grows
	last  uint64              // all up to this sequence number are listed
	bytes int64
	taken bool // it has reached the end that the first reader found
}

// enter waits for the turn, which leave gives back.
func (c *census) enter(ctx context.Context) error {
	select {
	case c.turn <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (c *census) leave() { <-c.turn }

// add lists the blocks that a cursor of all subjects holds.
func (c *census) add(all *cursor) {
	for _, h := range all.held {
		c.of[h.subject] = append(c.of[h.subject], h.seq)
		c.bytes += int64(len(h.block))
	}
	c.last = all.last
}

// behind returns a cursor of all subjects, from the end of the census to a sequence number.
func (s *Store) behind(last uint64) *cursor {
	return &cursor{subject: s.name.Subjects(), fetched: s.census.last, last: s.census.last, count: last}
}

// foretell tells new cursors which blocks to expect, if another replica could replace one that is passed over.
func (s *Store) foretell(ctx context.Context, cursors []*cursor, now counts) error {
	first := cursors[0]
	if !now.replicated || first.subject == s.name.Subjects() || first.count > 0 {
		return nil
	}
	for done := false; !done; {
		err := s.insist(ctx, func(try context.Context) (err error) {
			done, err = s.continueCensus(ctx, try, now.all, cursors)
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// continueCensus lists one more batch, or reports that the census is taken and gives it to the cursors.
func (s *Store) continueCensus(ctx, try context.Context, last uint64, cursors []*cursor) (done bool, err error) {
	c := &s.census
	if err := c.enter(ctx); err != nil {
		return false, err
	}
	defer c.leave()
	c.taken = c.taken || c.last >= last
	if c.taken {
		for _, each := range cursors {
			each.known = c.of[each.subject]
		}
		return true, nil
	}
	return false, s.list(ctx, try, last)
}

// list adds a batch to the census. The caller has the turn.
func (s *Store) list(ctx, try context.Context, last uint64) error {
	all := s.behind(last)
	err := s.batch(ctx, all, heldBytes, patienceOf(try))
	s.census.add(all)
	switch {
	case len(all.held) > 0:
		return nil
	case err == nil || err == jsapi.ErrMore:
		return errLacks
	}
	return err
}

// isNext reports whether a block may be the next one of a cursor.
func (s *Store) isNext(c *cursor, seq uint64) bool {
	if c.subject == s.name.Subjects() {
		return seq == c.last+1
	}
	return c.fetched >= uint64(len(c.known)) || seq == c.known[c.fetched]
}

// mostLacking is how often in a row the replica that answers may lack a block before all are taken to.
const mostLacking = 64

// countByCensus replaces the counts of a leader that has cut blocks off. After an error it goes on where it was.
func (s *Store) countByCensus(try context.Context, last uint64) (counts, error) {
	c := &s.census
	if err := c.enter(try); err != nil {
		return counts{}, err
	}
	defer c.leave()
	for lacking := 0; c.last < last; {
		err := s.list(try, try, last)
		switch {
		case err == nil:
			lacking = 0
		case err != errLacks:
			return counts{}, err
		case lacking == mostLacking:
			return counts{}, final{fmt.Errorf("%w: no server has its block %d", ErrGone, c.last+1)}
		default:
			lacking++
		}
	}
	now := counts{of: map[string]uint64{s.name.Subjects(): c.last}, all: c.last, bytes: c.bytes, replicated: true}
	for subject, blocks := range c.of {
		now.of[subject] = uint64(len(blocks))
	}
	return now, nil
}
