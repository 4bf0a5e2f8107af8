package natslog

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/transport/jsapi"
	"github.com/askback/askback/msgid"
)

// Read implements checkpoint.Log. It asks for entries in batches, which any replica may serve, and any mirror of the
// stream; then, unless the only replica has served the last, it asks the leader for those that may be missing.
// What one replica passes over is taken from the others: see replicas.go.
func (l *Log) Read(ctx context.Context, alias msgid.Alias, from, to checkpoint.Pos, yield func(checkpoint.Entry) error) error {
	least, most := firstBatch, lastBatch
	if _, _, ok := checkpoint.FileOf(alias); ok {
		least, most = fileBatch, fileBatch
		select {
		case l.readers <- struct{}{}:
			defer func() { <-l.readers }()
		case <-ctx.Done():
			return l.readError(unanswered(ctx.Err()))
		}
	}
	err := l.read(ctx, l.subject(alias), uint64(from), uint64(to), least, most, yield)
	if err == nil || errors.Is(err, checkpoint.ErrStop) {
		return nil
	}
	return err
}

// read asks for batches that grow from least to most bytes.
func (l *Log) read(ctx context.Context, subject string, next, to uint64, least, most int, yield func(checkpoint.Entry) error) error {
	direct, replicas := l.stream.get()
	take := func(e entry) error {
		for ahead := []entry{e}; len(ahead) > 0; {
			e = ahead[len(ahead)-1]
			missed, err := l.passedOver(ctx, subject, next, e)
			if err != nil {
				return l.readError(err)
			}
			if missed.Pos != 0 {
				ahead = append(ahead, missed)
				continue
			}
			if uint64(e.Pos) > to {
				return checkpoint.ErrStop
			}
			ahead, next = ahead[:len(ahead)-1], uint64(e.Pos)+1
			if err := yield(e.Entry); err != nil {
				return err
			}
		}
		return nil
	}
	sure := false // that the stream itself has said where it ends
	size := least
	if next == 0 { // the reader may want only the oldest entry
		next, size = 1, 1
	}
	for fruitless := 0; direct && next <= to; size = min(max(4*size, least), most) {
		before := next
		count := int(min(to-next, l.batchCount()-1)) + 1
		more, err := l.readBatch(ctx, jsapi.Query{Seq: next, NextFor: subject, Batch: count, MaxBytes: size}, take)
		if errors.Is(err, errMirror) {
			if fruitless++; fruitless < 3 {
				continue
			}
			break
		}
		if err != nil {
			return err
		}
		if !more {
			sure = next != before // an answer without an entry does not name its stream
			break
		}
		if fruitless++; next != before {
			fruitless = 0
		}
		if fruitless >= 3 {
			return l.readError(fmt.Errorf("%w: a batch was empty", checkpoint.ErrUnknown))
		}
	}
	for next <= to && (!sure || replicas > 1) {
		e, err := l.anywhere(ctx, jsapi.Query{Seq: next, NextFor: subject})
		if err != nil {
			return l.readError(err)
		}
		if e.Pos == 0 {
			break
		}
		if err := take(e); err != nil {
			return err
		}
	}
	return nil
}

// Last implements checkpoint.Log. Each restore begins with it, so it fails with a checkpoint.DamagedError if the
// newest entry of a task is known to be lost: nothing in the other entries would show that.
func (l *Log) Last(ctx context.Context, alias msgid.Alias) (checkpoint.Entry, error) {
	if _, _, file := checkpoint.FileOf(alias); file {
		e, err := l.last(ctx, alias)
		return e.Entry, err
	}
	e, err := l.confirmed(ctx, alias)
	if err == nil && l.Replicas() > 1 {
		e, err = l.awaitFollowers(ctx, alias, e)
	}
	return e.Entry, err
}

// confirmed returns the last entry of a task, unless there is evidence of a later one.
func (l *Log) confirmed(ctx context.Context, task msgid.Alias) (entry, error) {
	e, err := l.newest(ctx, task)
	for err == nil {
		verdict := l.checkNewest(ctx, task, e)
		if verdict == nil {
			return e, nil
		}
		if !errors.Is(verdict, checkpoint.ErrDamaged) {
			return entry{}, verdict
		}
		judged := e.Pos
		e, err = l.newest(ctx, task) // a task that runs may have appended what the evidence names
		if err == nil && e.Pos == judged {
			err = verdict
		}
	}
	return entry{}, err
}

// last returns the last entry of an alias that the servers find.
func (l *Log) last(ctx context.Context, alias msgid.Alias) (e entry, err error) {
	direct, replicas := l.stream.get()
	if direct && replicas == 1 {
		e, err = l.lastDirect(ctx, l.subject(alias))
	}
	if err == nil && e.Pos == 0 {
		e, err = l.anywhere(ctx, jsapi.Query{LastFor: l.subject(alias)})
	}
	if err != nil {
		return entry{}, l.readError(err)
	}
	return e, nil
}

// errMirror is an answer of a mirror, which may lag, or have the entries of an earlier log of the same name.
var errMirror = errors.New("a mirror has answered")

func (l *Log) readError(err error) error { return fmt.Errorf("read task log %s: %w", l.name, err) }

// The first batch is small, since most readings are: a settled append, one snapshot. The last size stays well below the
// server's max_pending; see filesAtOnce.
const (
	firstBatch = 512 << 10
	lastBatch  = 16 << 20
	fileBatch  = 5 << 20 // most files whole; several are read at once
)

// filesAtOnce is how many files the tasks of a process read at a time. They share a connection, which the
// server closes when more than its max_pending (64 MiB) waits for it.
const filesAtOnce = 4

// batchCount returns how many entries a batch has at most. Each reading allocates a queue for them,
// and a connection that many tasks share asks for short ones.
func (l *Log) batchCount() uint64 { return uint64(min(16<<10, max(1, l.nc.Opts.SubChanLen/2))) }

// readBatch asks for a batch of entries, and reports whether there may be more. It also ends, with more, when an
// entry of the batch was dropped on the way. The time limit is for each entry.
func (l *Log) readBatch(ctx context.Context, ask jsapi.Query, take func(entry) error) (more bool, err error) {
	ctx, cancel := l.connected(context.WithCancel(ctx))
	defer cancel()
	for m, err := range l.window.Batch(ctx, l.api(), ask, l.timeout(ctx)) {
		switch {
		case err == jsapi.ErrMore:
			return true, nil
		case err != nil:
			return false, l.readError(l.unheard(ctx, err))
		case m.Stream != l.name:
			return false, errMirror
		}
		if err := take(entryOf(m)); err != nil {
			return false, err
		}
	}
	return false, nil
}

// lastDirect asks any server for the last entry of a subject. Its Pos is 0 if there is none, or a mirror has answered.
func (l *Log) lastDirect(ctx context.Context, subject string) (entry, error) {
	ctx, cancel := l.limit(ctx)
	defer cancel()
	var m jsapi.Message
	reply, err := l.nc.RequestWithContext(ctx, l.api().Subject("DIRECT.GET")+"."+subject, nil)
	if err == nil {
		m, err = jsapi.Direct(reply)
	}
	if m.Stream != l.name {
		return entry{}, l.unheard(ctx, err)
	}
	return entryOf(m), nil
}

// An entry is one of the log, as the stream has it.
type entry struct {
	checkpoint.Entry
	subject string
	at      time.Time // when the server got it, by its clock
	// follows is the alias's entry before it, as compare-and-set has confirmed; 0: there was none. It is
	// checkpoint.End for an entry that was appended anywhere.
	follows checkpoint.Pos
}

func entryOf(m jsapi.Message) entry {
	follows, err := strconv.ParseUint(m.Header.Get(expectHeader), 10, 64)
	if err != nil {
		follows = uint64(checkpoint.End)
	}
	return entry{checkpoint.Entry{Pos: checkpoint.Pos(m.Seq), Data: m.Data}, m.Subject, m.Time, checkpoint.Pos(follows)}
}

// fromLeader asks the stream's leader for one entry. Its Pos is 0 if there is none.
func (l *Log) fromLeader(ctx context.Context, req jsapi.Query) (entry, error) {
	return l.get(ctx, req, l.request)
}

// reading is fromLeader for a caller that needs the answer: it asks again until Options.Timeout has passed. With one
// replica it waits as long as for a batch instead: no other server would answer a second request sooner.
func (l *Log) reading(ctx context.Context, req jsapi.Query) (entry, error) {
	if _, replicas := l.stream.get(); replicas <= 1 {
		return l.get(ctx, req, l.nc.RequestMsgWithContext)
	}
	ctx, cancel := l.limit(ctx)
	defer cancel()
	for began := time.Now(); ; {
		e, err := l.fromLeader(ctx, req)
		if !errors.Is(err, context.DeadlineExceeded) || ctx.Err() != nil || time.Since(began) >= l.opt.Timeout {
			return e, err
		}
	}
}

func (l *Log) get(ctx context.Context, req jsapi.Query, request func(context.Context, *nats.Msg) (*nats.Msg, error)) (entry, error) {
	ctx, cancel := l.limit(ctx)
	defer cancel()
	api := l.api()
	api.Request = request
	m, err := api.Get(ctx, req)
	return entryOf(m), l.unheard(ctx, err)
}

// unheard is requestError for a question, which changes nothing; nil stays nil.
func (l *Log) unheard(ctx context.Context, err error) error {
	if err == nil || jsapi.Closed(err) {
		return err
	}
	return l.requestError(ctx, err)
}

// unanswered is unheard before the first question is sent.
func unanswered(err error) error {
	if jsapi.Closed(err) {
		return err
	}
	return fmt.Errorf("%w: %w", checkpoint.ErrUnknown, err)
}
