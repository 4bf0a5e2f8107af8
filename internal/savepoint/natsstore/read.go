package natsstore

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"slices"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback/internal/base/retry"
	"github.com/askback/askback/internal/transport/jsapi"
)

// Bounds of what a reader holds: all its batches together, and the blocks of one.
const (
	heldBytes   = 2 << 20
	batchBlocks = 256
)

// Read implements savepoint.Blocks. It ends with ErrGone when the stream is deleted.
func (s *Store) Read(ctx context.Context, steps []string) iter.Seq2[[]byte, error] {
	return func(yield func([]byte, error) bool) {
		switch err := s.read(ctx, s.cursors(steps), yield); {
		case err == nil:
		case ctx.Err() != nil:
			yield(nil, context.Cause(ctx))
		default:
			yield(nil, fmt.Errorf("read stream %s: %w", s.name.Stream(), err))
		}
	}
}

// Page returns the blocks that follow the first ones, as many as have at most so many bytes, but at least one. It does not wait:
// at the end there are none. All is about the size of the whole store.
func (s *Store) Page(ctx context.Context, after uint64, bytes int) (blocks [][]byte, all int64, err error) {
	c := &cursor{subject: s.name.Subjects(), fetched: after, last: after} // no sequence number is missing
	err = s.insist(ctx, func(try context.Context) error {
		now, err := s.count(try)
		if c.count, all = now.all, now.bytes; err != nil || c.count <= after {
			return err
		}
		return s.fetch(ctx, try, c, bytes)
	})
	if err != nil {
		return nil, 0, fmt.Errorf("read stream %s: %w", s.name.Stream(), err)
	}
	for _, h := range c.held {
		if bytes -= len(h.block); bytes < 0 && len(blocks) > 0 {
			break
		}
		blocks = append(blocks, h.block)
	}
	return blocks, all, nil
}

// Holds returns how many blocks a Read of these steps would yield now.
func (s *Store) Holds(ctx context.Context, steps []string) (n uint64, err error) {
	var now counts
	err = s.insist(ctx, func(ctx context.Context) (err error) {
		now, err = s.count(ctx)
		return err
	})
	for _, c := range s.cursors(steps) {
		n += now.of[c.subject]
	}
	return n, err
}

// A cursor is a reader's place among the blocks of a subject.
type cursor struct {
	subject        string
	fetched, count uint64 // how many it has fetched, of how many
	last           uint64 // the sequence number of the last one fetched
	held           []held
	known          []uint64 // the sequence numbers of the subject's first blocks, by the census
}

type held struct {
	seq     uint64
	subject string
	block   []byte
}

func (s *Store) cursors(steps []string) (all []*cursor) {
	if steps == nil {
		return []*cursor{{subject: s.name.Subjects()}}
	}
	for _, step := range append([]string{""}, steps...) {
		if subject := s.name.subject(tokenOf(step)); !slices.ContainsFunc(all, func(c *cursor) bool { return c.subject == subject }) {
			all = append(all, &cursor{subject: subject})
		}
	}
	return all
}

func (s *Store) read(ctx context.Context, cursors []*cursor, yield func([]byte, error) bool) (err error) {
	for seen := (counts{}); ; {
		if seen, err = s.countsAfter(ctx, seen); err != nil {
			return err
		}
		if err := s.foretell(ctx, cursors, seen); err != nil {
			return err
		}
		for _, c := range cursors {
			c.count = seen.of[c.subject]
		}
		// The counts are of one moment, so each block that they leave out comes after all that they count.
		for {
			var first *cursor
			for _, c := range cursors {
				if len(c.held) == 0 && c.fetched < c.count {
					if err := s.insist(ctx, func(try context.Context) error { return s.fetch(ctx, try, c, heldBytes/len(cursors)) }); err != nil {
						return err
					}
				}
				if len(c.held) > 0 && (first == nil || c.held[0].seq < first.held[0].seq) {
					first = c
				}
			}
			if first == nil {
				break
			}
			block := first.held[0].block
			first.held[0], first.held = held{}, first.held[1:]
			if !yield(block, nil) {
				return nil
			}
		}
	}
}

// fetch gets the next blocks of a cursor, at least one, from any replica. A batch outlasts the
// deadline of its try while blocks keep coming: those given up would still take up the link.
func (s *Store) fetch(ctx, try context.Context, c *cursor, bytes int) error {
	err := s.batch(ctx, c, bytes, patienceOf(try))
	if len(c.held) > 0 {
		return nil
	}
	if err == nil || err == jsapi.ErrMore { // a replica that lags or is damaged, unless the blocks are lost
		if _, err = s.count(try); err == nil {
			err = errLacks
		}
	}
	return err
}

// patienceOf returns how long a batch of a try waits for each block.
func patienceOf(try context.Context) time.Duration {
	until, _ := try.Deadline()
	return max(time.Until(until), 0) + firstPatience
}

func (s *Store) batch(ctx context.Context, c *cursor, bytes int, patience time.Duration) error {
	ask := jsapi.Query{Seq: c.last + 1, NextFor: c.subject, Batch: int(min(c.count-c.fetched, batchBlocks)), MaxBytes: bytes}
	for m, err := range s.window.Batch(ctx, s.api(), ask, patience) {
		if m.Stream != s.name.Stream() {
			return cmp.Or(err, errors.New("a mirror has answered"))
		}
		if !s.isNext(c, m.Seq) {
			break
		}
		c.held, c.last, c.fetched = append(c.held, held{m.Seq, m.Subject, m.Data}), m.Seq, c.fetched+1
		if len(c.held) == ask.Batch {
			break
		}
	}
	return nil
}

// counts tell how many blocks the stream had at one moment.
type counts struct {
	of           map[string]uint64 // by subject, and by Name.Subjects of all; it does not change
	all          uint64
	bytes        int64
	replicated   bool
	asked, grown time.Time
}

// Readers at the end ask this often: the longer nothing has come, the less.
const (
	quickest = 2 * time.Millisecond
	slowest  = 50 * time.Millisecond
)

// countsAfter waits for counts with more blocks than those seen.
func (s *Store) countsAfter(ctx context.Context, seen counts) (counts, error) {
	for {
		select {
		case s.asking <- struct{}{}:
		case <-ctx.Done():
			return seen, ctx.Err()
		}
		var err error
		if s.counts.all <= seen.all {
			err = s.recount(ctx)
		}
		now := s.counts
		<-s.asking
		if err != nil || now.all > seen.all {
			return now, err
		}
	}
}

func (s *Store) recount(ctx context.Context) error {
	pause := min(max(time.Since(s.counts.grown)/256, quickest), slowest)
	if err := retry.Sleep(ctx, pause-time.Since(s.counts.asked)); err != nil {
		return err
	}
	return s.insist(ctx, func(ctx context.Context) error {
		s.counts.asked = time.Now()
		now, err := s.count(ctx)
		if err == nil && (now.all > s.counts.all || s.counts.of == nil) {
			s.counts.of, s.counts.all, s.counts.grown = now.of, now.all, time.Now()
			s.counts.replicated = now.replicated
		}
		return err
	})
}

// count asks the stream's leader.
func (s *Store) count(ctx context.Context) (counts, error) {
	var info jetstream.StreamInfo
	ask, _ := json.Marshal(map[string]string{"subjects_filter": s.name.Subjects()})
	if err := s.request(ctx, s.api().Subject("STREAM.INFO"), ask, &info); err != nil {
		return counts{}, err
	}
	if err := s.checkFormat(&info); err != nil {
		return counts{}, final{err}
	}
	if c := info.Cluster; c != nil && c.Leader == "" && info.Config.Replicas > 1 { // any replica answers then, however far it lags
		return counts{}, errors.New("the stream has no leader")
	}
	if info.State.Msgs != info.State.LastSeq && info.Config.Replicas > 1 {
		return s.countByCensus(ctx, info.State.LastSeq)
	}
	if info.State.Msgs != info.State.LastSeq {
		return counts{}, final{fmt.Errorf("%w: %d of its blocks have been removed", ErrGone, info.State.LastSeq-info.State.Msgs)}
	}
	c := counts{of: map[string]uint64{}, bytes: int64(info.State.Bytes), replicated: info.Config.Replicas > 1}
	for subject, n := range info.State.Subjects {
		c.of[subject], c.all = n, c.all+n
	}
	c.of[s.name.Subjects()] = c.all
	return c, nil
}
