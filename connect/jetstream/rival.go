package jetstream

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/base/failure"
	"github.com/askback/askback/internal/stored"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/tuple"
)

// This file keeps two jobs of one lineage from publishing side by side. A stream has no owner, so they
// can only find each other's messages. A job that began from a savepoint does not start to publish
// behind another one, and of two that both publish the earlier one fails. Two jobs from copies of one
// log are the same run. They may both go on, until one finds a checksum that is not its own.

// originHeader is the header that holds an origin. Only a sink that has moved sets it.
const originHeader = "Askback-Sink"

// An origin is a task, whichever plan of its job it is of.
type origin struct {
	sink  uint64 // the hash of its lasting name
	floor msgid.Incarnation
	run   uint64
	index int

	header []string
	suffix string // of its Nats-Msg-Id: two starts from one savepoint may agree in all else
}

const originForm = "%x/%d/%x/%d"

func (s *publisher) ownOrigin() origin {
	o := origin{sink: tuple.Hash([]byte(s.Task().Topology + "/" + s.Name)), floor: s.Floor, run: s.ledger.Run, index: s.task.Alias.Index}
	if s.Moved() {
		o.run = s.Run
		o.header, o.suffix = []string{fmt.Sprintf(originForm, o.sink, o.floor, o.run, o.index)}, suffixOf(o.run)
	}
	return o
}

// originOf returns the origin of a message; zero if it names none.
func originOf(h nats.Header) (o origin) {
	if text := h.Get(originHeader); text != "" {
		if _, err := fmt.Sscanf(text, originForm, &o.sink, &o.floor, &o.run, &o.index); err != nil {
			return origin{}
		}
	}
	return o
}

// otherRun returns the origin of a message, and reports whether that is the same sink in another job or plan. The tasks
// of one plan have a run each, so the message must have the task's cell, another floor, or an id of another topology.
func (s *publisher) otherRun(own origin, m sighting) (o origin, is bool) {
	if o = originOf(m.header); o.sink != own.sink || o.run == own.run {
		return o, false
	}
	_, ofPlan := s.tupleOf(m.header)
	made := strings.HasSuffix(m.header.Get(jetstream.MsgIDHeader), suffixOf(o.run))
	return o, s.Has(o.index) || o.floor != own.floor || made && !ofPlan
}

func suffixOf(run uint64) string { return "." + strconv.FormatUint(run, 36) }

// compare orders two runs by the second in which they began, and then by the age of their savepoints.
func (o origin) compare(other origin) int {
	return cmp.Or(stored.RunBegan(o.run).Compare(stored.RunBegan(other.run)), cmp.Compare(o.floor, other.floor))
}

// precedes reports whether a message, which may be older than the task, is that of a later job or plan.
func (s *publisher) precedes(m sighting) bool {
	other, is := s.otherRun(s.origin, m)
	return is && s.origin.compare(other) < 0
}

// What one look at the stream reads at most, however much others have published.
const (
	maxSamples  = 16 // messages of any subject, side by side
	maxFollowed = 4  // messages on the task's subject, one after another
)

// A gap is the sequence numbers after one up to another.
type gap struct{ after, to uint64 }

// A watch knows where others have published between a task's messages, since its last snapshot.
type watch struct {
	on      bool   // there may be a savepoint of the task
	last    uint64 // the sequence number of its last message
	subject string // of that one

	gaps [maxSamples]gap // when they are used up the last one grows, over the task's own messages too
	n    int

	// Of two jobs that begin to publish, the second has a message of the first before its own first one.
	// So that gap, the opening, is searched in full.
	opens    bool   // the next message is the first since a savepoint or a restart
	searched uint64 // up to here the stream has no message of a rival
	opening  gap    // what is left to search
	opener   string // the subject of that first message
}

// acknowledged notes the stream's answer to a message. The stream was read back up to seen before the first one.
func (w *watch) acknowledged(m *outgoing, ack *jetstream.PubAck, seen uint64) {
	g := gap{cmp.Or(w.last, seen), ack.Sequence - 1}
	if w.last, w.subject = ack.Sequence, m.Subject; ack.Duplicate { // whoever has published that message
		g.to, w.last = ack.Sequence, max(ack.Sequence, g.after)
	}
	if w.opens {
		w.open(gap{max(g.after, seen, w.searched), g.to}, m.Subject)
	}
	switch {
	case !w.on || g.to <= g.after:
	case w.n < len(w.gaps):
		w.gaps[w.n] = g
		w.n++
	default:
		w.gaps[w.n-1].to = max(w.gaps[w.n-1].to, g.to)
	}
}

func (w *watch) open(g gap, subject string) {
	if w.opening.after < w.opening.to { // the stream has not answered since the last one
		g.after = w.opening.after
	}
	w.opens, w.opening, w.opener = false, g, subject
}

// giveWay precedes a snapshot. It fails if a later job has published between the task's messages.
// If the stream does not answer, the next snapshot asks again.
func (s *publisher) giveWay() error {
	w := &s.watch
	s.searchOpening()
	ctx, cancel := context.WithTimeout(context.Background(), askTimeout)
	defer cancel()
	found, err := s.sample(ctx, w.gaps[:w.n], w.subject)
	if slices.ContainsFunc(found, s.yieldsTo) {
		s.failed = s.Replaced("stream " + s.Stream)
	}
	if s.sweep.found.Load() {
		s.noteOverlap()
	}
	if s.compare(found); err == nil {
		w.n = 0
	}
	return s.failed
}

// searchOpening looks for a job that has begun to publish just before the task. If that is the one
// to give way, it may be stopped before it notices, so this task fails too.
func (s *publisher) searchOpening() {
	ctx, cancel := context.WithTimeout(context.Background(), askTimeout)
	defer cancel()
	_ = s.search(ctx, &s.watch.opening, s.watch.opener, func(m sighting) { // the next snapshot goes on
		switch {
		case s.yieldsTo(m):
			s.failed = s.Replaced("stream " + s.Stream)
		case s.rivals(s.origin, m):
			s.noteOverlap()
		}
	})
}

// noteOverlap fails the job, unless the user has accepted duplicates.
func (s *publisher) noteOverlap() {
	if s.failed != nil || s.again || !s.mustReadBack() {
		return
	}
	s.failed = bolt.Permanent(failure.OutputDiffers.Errorf("sink %q: %w: another run of job %q has published to "+
		"stream %s at the same time, so that may have values twice. "+
		"Stop that run, and start from a savepoint with --write-again %[1]s",
		s.task.Alias.Operator, bolt.ErrOutputExists, s.Task().Job, s.Stream))
}

// maxSearched is the longest gap in which search reads the messages of all subjects.
const maxSearched = 1 << 16

// search shows the messages in a gap, and takes them out of it. Of a long gap it shows those on one subject,
// and leaves the others to a sweep.
func (s *publisher) search(ctx context.Context, g *gap, subject string, see func(sighting)) error {
	if g.to <= g.after+maxSearched {
		subject = ">"
	} else if !s.denied && !s.again && s.mustReadBack() {
		s.startSweep(unswept{g.after, g.to, s.cut.Signatures})
	}
	return s.forward(ctx, subject, g.after, g.to, func(found []sighting, last uint64, _ msgid.Ranges) {
		for _, m := range found {
			see(m)
		}
		g.after = last
	})
}

// yieldsTo reports whether a message that was published while the task ran is that of a later job.
// Unlike precedes it decides for one of any two jobs.
func (s *publisher) yieldsTo(m sighting) bool {
	other, is := s.otherRun(s.origin, m)
	return is && (!s.Moved() || cmp.Or(s.origin.compare(other), cmp.Compare(s.origin.run, other.run)) < 0)
}

// comeFirst precedes the first message of a task that has begun from a savepoint. Another job may have
// published since Survey, and the task would repeat that.
func (s *publisher) comeFirst(ctx context.Context, m *outgoing) error {
	var rival uint64
	unread := gap{after: max(s.cut.Seq, s.watch.searched)}
	err := s.patiently(ctx, func(ctx context.Context, info *jetstream.StreamInfo) error {
		unread.to = info.State.LastSeq
		return s.search(ctx, &unread, m.Subject, func(m sighting) {
			if rival == 0 && s.rivals(s.origin, m) {
				rival = m.seq
			}
		})
	})
	if err != nil {
		return s.failure(ctx, m, err)
	}
	if rival != 0 {
		return bolt.Permanent(failure.OutputDiffers.Errorf("sink %q: %w: stream %s has message %d of another run of job %q, and the savepoint has left it at %d. "+
			"Go on with that run, or stop it and start from a savepoint with --write-again %[1]s",
			s.task.Alias.Operator, bolt.ErrOutputExists, s.Stream, rival, s.Task().Job, s.cut.Seq))
	}
	s.unproven, s.watch.searched = false, unread.after
	return nil
}

// sample reads the messages in some gaps. If they are many it reads some, evenly spread, and a few in a
// row on one subject, where the server passes over those of other publishers.
func (s *publisher) sample(ctx context.Context, gaps []gap, subject string) (found []sighting, err error) {
	var total uint64
	for _, g := range gaps {
		total += g.to - g.after
	}
	n := min(total, maxSamples, s.blockLength/stripeLength)
	if n == 0 || s.denied {
		return nil, nil
	}
	found = make([]sighting, n+maxFollowed)
	errs := make([]error, n+1)
	var wg sync.WaitGroup
	offset := rand.Uint64N(total)
	for i := range n {
		_, seq := locate(gaps, (offset+i*total/n)%total)
		wg.Go(func() { found[i], errs[i] = s.next(ctx, ">", seq) })
	}
	if n < total {
		g, _ := locate(gaps, offset)
		errs[n] = s.follow(ctx, subject, g.after, found[n:])
	}
	wg.Wait()
	if slices.Contains(errs, errDenied) {
		return found, s.unlessDenied(errDenied)
	}
	return found, cmp.Or(errs...)
}

// locate returns the i-th sequence number in some gaps, and its gap.
func locate(gaps []gap, i uint64) (gap, uint64) {
	for ; i >= gaps[0].to-gaps[0].after; gaps = gaps[1:] {
		i -= gaps[0].to - gaps[0].after
	}
	return gaps[0], gaps[0].after + 1 + i
}

// follow reads the next messages on a subject after a sequence number, as many as there are and fit.
func (s *publisher) follow(ctx context.Context, subject string, after uint64, into []sighting) (err error) {
	for i := range into {
		if into[i], err = s.next(ctx, subject, after+1); into[i].seq == 0 {
			return err
		}
		after = into[i].seq
	}
	return nil
}
