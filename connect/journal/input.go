package journal

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"sync"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect"
	"github.com/askback/askback/internal/base/failure"
	"github.com/askback/askback/internal/base/guest"
	"github.com/askback/askback/internal/base/sizes"
	"github.com/askback/askback/internal/connector/localrun"
	"github.com/askback/askback/internal/connector/source"
	"github.com/askback/askback/internal/connector/source/reading"
	"github.com/askback/askback/internal/status/refusals"
)

// partition is the name of a webhook's only partition. It is stored.
const partition = "requests"

// A position is a place within a request, or behind it. That request is the evidence that the
// journal is still the same one, so it is not removed: a journal that was made anew, or has lost
// its end in a power cut, would otherwise be read on behind requests that nobody has read.
type position struct {
	Seq    uint64 `json:"seq"`
	Time   int64  `json:"time,omitempty"`   // of the request, in ns; 0 at the start, which has none
	Values int    `json:"values,omitempty"` // that lie before it; 0: all
	// Source is the name that the source had when it made the journal; "": its present one.
	Source string `json:"source,omitempty"`
	// Removed is the last message that was gone when the source began.
	Removed uint64 `json:"removed,omitempty"`
	// Lost is the last message whose loss the user knows of; see lostKind.
	Lost uint64 `json:"lost,omitempty"`
}

// behind returns the position after a message.
func (p position) behind(m *request) position {
	p.Seq, p.Time, p.Values = m.Seq, m.Time.UnixNano(), 0
	return p
}

// At counts whole requests.
func (p position) At() int64 {
	if p.Values > 0 {
		return int64(p.Seq) - 1
	}
	return int64(p.Seq)
}

// An input is the side of a webhook that reads, for one incarnation of its task.
type input struct {
	set  *webhook
	task bolt.Task

	mu        sync.Mutex
	receiver  *receiver // nil until a call has brought the run
	missing   time.Time // since when the server has said that a request is gone
	missed    time.Time // when it has said so last
	nextPurge time.Time // only Release uses it
	marked    bool      // only Report uses it
}

// Capabilities implements source.Capable.
func (in *input) Capabilities() source.Capabilities {
	return source.Capabilities{Kind: in.set.kind(), Leaving: in.leaving, Gone: in.gone, Untraced: untraced}
}

// leaving names the journal in a position, so that a source keeps it under another name.
func (in *input) leaving(p any) {
	at := p.(*position)
	at.Source = cmp.Or(at.Source, in.task.Alias.Operator)
}

// attach returns the receiver of the journal that a position is in.
func (in *input) attach(ctx context.Context, at position) (*receiver, error) {
	in.mu.Lock()
	defer in.mu.Unlock()
	if in.receiver != nil {
		return in.receiver, nil
	}
	name := in.task.Alias.Operator
	r := &receiver{webhook: in.set, opt: in.set.options(), run: localrun.Of(ctx), guest: guest.Of(ctx), name: name}
	if r.run != nil {
		r = r.run.Service(name+" "+r.label(), func() localrun.Service { return r }).(*receiver)
	}
	if err := r.connect(ctx, cmp.Or(in.task.Job, in.task.Topology), cmp.Or(at.Source, name)); err != nil {
		return nil, err
	}
	r.tally.Store(refusals.Take(ctx))
	in.receiver = r
	return r, nil
}

func (in *input) attached() *receiver {
	in.mu.Lock()
	defer in.mu.Unlock()
	return in.receiver
}

// List also keeps the port open, so that a port in use is shown as an outage and tried again.
func (in *input) List(ctx context.Context, known connect.Known[position]) (l connect.Listing[position], err error) {
	if in.task.Parallel > 1 && !known.Mine(partition) {
		return l, in.assist(ctx)
	}
	r, err := in.attach(ctx, known.Positions[partition])
	if err != nil {
		return l, err
	}
	if err := r.listen(ctx); err != nil {
		return l, err
	}
	info, err := r.info(ctx)
	if at := known.Positions[partition]; err == nil && info.State.LastSeq < at.Seq { // no new request would wake the reader
		err = fmt.Errorf("request %d was read, and is not there: %w", at.Seq, errGone)
	}
	if err != nil {
		return l, in.judge(r, err)
	}
	start := position{Seq: max(info.State.FirstSeq, 1) - 1}
	start.Removed = start.Seq
	if _, begun := known.Positions[partition]; !begun {
		if err := r.checkUnread(ctx, info); err != nil {
			return l, err
		}
		start.Lost, err = r.lastLost(ctx)
		if err != nil {
			return l, in.judge(r, err)
		}
	}
	l.Partitions = []connect.Partition[position]{{Name: partition, Start: start, End: int64(info.State.LastSeq)}}
	return l, nil
}

// Open implements connect.Input.
func (in *input) Open(ctx context.Context, _ string, at position) (connect.Reader[source.InPlace, position], error) {
	r, err := in.attach(ctx, at)
	if err != nil {
		return nil, err
	}
	_ = r.listen(ctx) // a restored task lists only when it has caught up; List reports the error
	if _, err := r.info(ctx); err != nil {
		return nil, in.judge(r, err)
	}
	decoder, err := in.set.format.NewDecoder()
	if err != nil {
		return nil, bolt.Permanent(err)
	}
	return &reader{input: in, from: r, decoder: decoder, at: at}, nil
}

// doubtFor is how long the server must say that something is gone. It says so wrongly as it starts
// and stops.
const doubtFor = 3 * time.Second

// judge returns an error of reading as an outage, or as final.
func (in *input) judge(r *receiver, err error) error {
	in.mu.Lock()
	defer in.mu.Unlock()
	if errors.Is(err, jetstream.ErrStreamNotFound) {
		err = fmt.Errorf("the stream is not there: %w", errGone)
	}
	gone := errors.Is(err, errGone)
	if gone {
		if time.Since(in.missed) > 2*doubtFor { // outages are tried again more often
			in.missing = time.Now()
		}
		in.missed = time.Now()
	} else {
		in.missed = time.Time{}
	}
	switch {
	case err == nil, bolt.IsPermanent(err):
		return err
	case errors.Is(err, errChanged), errors.Is(err, errLost), gone && time.Since(in.missing) >= doubtFor:
		err = failure.InputGone.Errorf("journal %s: %w", r.opt.Stream, err)
		return bolt.Permanent(failure.WithRemedy(err, "restore the stream, or "+reading.Restore))
	}
	return r.away(err)
}

// Release removes the requests before a position, but none within the stream's duplicate window: a
// server that restarts knows only the keys of the messages that it still has.
func (in *input) Release(ctx context.Context, positions map[string]position) error {
	r, at := in.attached(), positions[partition]
	if r == nil || time.Now().Before(in.nextPurge) {
		return source.ErrNotYet
	}
	if at.Time == 0 || r.run != nil && r.run.Replay {
		return nil
	}
	info, err := r.info(ctx)
	if err != nil || info.State.FirstSeq >= at.Seq {
		return err
	}
	if m, err := r.get(ctx, at.Seq); err != nil || !m.proves(at) {
		return cmp.Or(err, errChanged)
	}
	window := info.Config.Duplicates
	in.nextPurge = time.Now().Add(min(window/16, time.Minute))
	needed, err := r.needed(ctx, at)
	if err != nil {
		return err
	}
	young, err := r.firstSince(ctx, info.TimeStamp.Add(-window), info.State.FirstSeq, needed)
	if err == nil && young > info.State.FirstSeq {
		err = r.api().Ask(ctx, "STREAM.PURGE", jetstream.StreamPurgeRequest{Sequence: young}, &struct{}{})
		r.purged()
	}
	if err == nil && young < at.Seq {
		return source.ErrNotYet
	}
	return err
}

// Close ends the receiver, unless its run does so.
func (in *input) Close() error {
	if r := in.attached(); r != nil && r.run == nil {
		r.Close()
	}
	return nil
}

// A reader decodes the requests of a journal.
type reader struct {
	*input
	source.Slots
	from    *receiver
	decoder source.Decoder
	at      position
	checked bool      // the journal has had the request of the first position
	fetched []request // the first may have lost the lines that were read
}

// Read implements connect.Reader.
func (r *reader) Read(ctx context.Context, into *connect.Batch[source.InPlace, position]) error {
	if len(r.fetched) == 0 {
		if r.checked && r.at.Seq >= r.from.stored.get() {
			return nil
		}
		if err := r.judge(r.from, r.fetch(ctx)); err != nil {
			return err
		}
	}
	if sizes.LimitOf(ctx) != 0 { // what was acknowledged is read, even if the limit is lower by now
		ctx = sizes.WithLimit(ctx, sizes.MaxRecord)
	}
	records, size := into.Room()
	for len(r.fetched) > 0 && records > 0 && size > 0 {
		m := &r.fetched[0]
		incomplete, err := r.from.hasLostPart(ctx, m, r.at)
		if err != nil {
			return r.judge(r.from, err)
		}
		if incomplete || m.passed(r.at) {
			r.at = r.at.behind(m)
			into.Skip(r.at)
			r.fetched[0], r.fetched = request{}, r.fetched[1:]
			continue
		}
		if err := r.from.join(ctx, m); err != nil {
			return r.judge(r.from, err)
		}
		line, rest, more := bytes.Cut(m.Data, []byte{'\n'})
		number, next := r.at.Values+1, r.at.behind(m)
		if more {
			next.Values = number
		}
		if m.prefix == "" {
			m.prefix = fmt.Sprintf("journal %s, request %d, value ", r.from.opt.Stream, m.Seq)
		}
		where := connect.Place{Prefix: m.prefix, Number: int64(number)}
		r.Reserve(1)
		switch record, err := r.decode(ctx, m, line); {
		case err == nil:
			into.AddRecord(where, record, source.InPlace{}, next)
		case bolt.IsOutage(err) || bolt.IsPermanent(err):
			return err
		default:
			into.Reject(where.String(), record, err, next)
		}
		if r.at, m.Data, records, size = next, rest, records-1, size-len(line); !more {
			r.fetched[0], r.fetched = request{}, r.fetched[1:]
		}
	}
	return nil
}

// decode decodes a line of a request into the first slot, and returns the record that the format was given.
func (r *reader) decode(ctx context.Context, m *request, line []byte) ([]byte, error) {
	if r.set.subscription != nil {
		return r.decodeMessage(ctx, m, line)
	}
	err := r.decoder.Decode(ctx, line, r.Slot(0))
	if err == nil && r.set.describes {
		r.set.enrich(r.Slot(0), m.delivery())
	}
	return line, err
}

// fetch gets the requests from the position on. It begins with that of the position, as evidence.
func (r *reader) fetch(ctx context.Context) error {
	first, last := r.at.Seq, r.from.stored.get()
	if r.at.Time == 0 {
		if first++; first > last {
			r.checked = true
			return nil
		}
	}
	fetched, err := r.from.requests(ctx, first, max(first, last))
	if err != nil {
		return err
	}
	switch m := &fetched[0]; {
	case r.at.Time == 0:
	case m.kind() == lostKind && r.at.Values > 0:
		return lostError(m.Seq)
	case !m.proves(r.at):
		return fmt.Errorf("%w: request %d is not the one that was read", errChanged, first)
	case r.at.Values == 0:
		fetched = fetched[1:]
	default:
		if err := r.from.join(ctx, m); err != nil {
			return err
		}
		for range r.at.Values {
			_, m.Data, _ = bytes.Cut(m.Data, []byte{'\n'})
		}
	}
	r.fetched, r.checked = fetched, true
	return nil
}

// Wait returns when the receiver has stored a request, or List has found one of another writer.
func (r *reader) Wait(ctx context.Context) error {
	if r.task.Parallel > 1 && r.task.Strategy.InCluster {
		return r.awaitOthers(ctx)
	}
	return r.from.stored.reach(ctx, r.at.Seq+1)
}

// delivery returns what is stored of the request beside its values.
func (m *request) delivery() Delivery {
	if m.described.Header == nil {
		path, _ := url.QueryUnescape(m.Header.Get(pathHeader)) // compose has escaped both
		header, _ := url.ParseQuery(m.Header.Get(headersHeader))
		m.described = Delivery{Path: path, Header: http.Header(header), Time: m.Time.UTC()}
	}
	return m.described
}
